//go:build long

package e2e

import (
	"encoding/json"
	"math"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/promql"
)

type grafanaDashboard struct {
	Templating struct {
		List []struct{ Type, Query string }
	}
	Annotations struct{ List []grafanaAnnotation }
	Panels      []struct {
		Title       string
		Targets     []struct{ Expr, LegendFormat string }
		FieldConfig struct{ Defaults struct{ DisplayName string } }
	}
}

type grafanaAnnotation struct {
	Name, Expr, TitleFormat, TextFormat string
	UseValueForTime                     bool
}

var (
	grafanaVariableReplacer   = strings.NewReplacer("$job", "bakewatch", "$service", ".*", `"shop"`, `"paired"`, "$__range", "1h", "$__interval", "1h", "$__rate_interval", "1h")
	grafanaLabelPattern       = regexp.MustCompile(`(?:\{\{|__field\.labels\.)(\w+)`)
	grafanaLabelValuesPattern = regexp.MustCompile(`^label_values\((.+), (\w+)\)$`)
)

func readGrafanaFile[T any](t *testing.T, name string) (content T) {
	t.Helper()
	if err := json.Unmarshal([]byte(strings.Join(readTestFileLines(t, grafanaFolder, name), "\n")), &content); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return content
}

// newGrafanaQuerier returns a function that expects a query to have data, with the labels that its legend names.
func newGrafanaQuerier(t *testing.T, start time.Time, replicas ...scrapeTimeline) func(expr, legend string) promql.Vector {
	query := storeHourOfScrapes(t, start, replicas...)
	return func(expr, legend string) promql.Vector {
		t.Helper()
		expr = strings.TrimSuffix(expr, " or vector(0)") // would hide a wrong name
		result, err := query(t.Context(), grafanaVariableReplacer.Replace(expr), start.Add(59*time.Minute))
		if err != nil || len(result) == 0 || math.IsNaN(result[0].F) {
			t.Fatalf("%s: result %v, error %v", expr, result, err)
		}
		for _, label := range grafanaLabelPattern.FindAllStringSubmatch(legend, -1) {
			if !result[0].Metric.Has(label[1]) {
				t.Errorf("%s has no label %s", expr, label[1])
			}
		}
		return result
	}
}

func checkGrafanaDashboard(t *testing.T, s daemonScrapes) {
	dashboard := readGrafanaFile[grafanaDashboard](t, "dashboard.json")
	query := newGrafanaQuerier(t, s.deployedAt, scrapeTimeline{0: s.idle, 10: s.asking, 20: s.rolledBack}, scrapeTimeline{0: s.standby})
	for _, panel := range dashboard.Panels {
		if len(panel.Targets) == 0 {
			t.Errorf("%s has no query", panel.Title)
		}
		for _, target := range panel.Targets {
			query(target.Expr, target.LegendFormat+panel.FieldConfig.Defaults.DisplayName)
		}
	}
	for _, variable := range dashboard.Templating.List {
		if variable.Type == "query" {
			query(grafanaLabelValuesPattern.ReplaceAllString(variable.Query, "$1"), grafanaLabelValuesPattern.ReplaceAllString(variable.Query, "{{$2}}"))
		}
	}
}

// The daemon restarts between two steps of the query, as it may on a dashboard that shows weeks.
func checkGrafanaAnnotations(t *testing.T, s daemonScrapes) {
	query := newGrafanaQuerier(t, s.deployedAt, scrapeTimeline{0: s.idle, 10: s.rolledBack, 11: s.idle}, scrapeTimeline{0: s.standby})
	want := map[string]time.Time{"Deployments": s.deployedAt, "Rollbacks": s.rollbackStartedAt}
	all := append(readGrafanaFile[grafanaDashboard](t, "dashboard.json").Annotations.List, readGrafanaFile[[]grafanaAnnotation](t, "annotations.json")...)
	if len(all) != 2*len(want) {
		t.Errorf("%d annotations, want %d in each file", len(all), len(want))
	}
	for _, a := range all {
		marks := query(a.Expr, a.TitleFormat+a.TextFormat)
		at := time.UnixMilli(int64(marks[0].F))
		if !a.UseValueForTime || len(marks) != 1 || marks[0].Metric.Get("version") != "2.0.0" || at.Sub(want[a.Name]).Abs() > time.Second {
			t.Errorf("%s: %v, want 2.0.0 at %s", a.Name, marks, want[a.Name])
		}
	}
}
