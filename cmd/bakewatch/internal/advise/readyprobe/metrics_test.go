package readyprobe

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestThePlansRulesJudgeTheServiceBeforeTheRelease(t *testing.T) {
	now := time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)
	archive, store, err := embedded.NewEmptyArchive()
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	appender := store.Appender(t.Context())
	// Per second: good requests, errors, and errors of the last five minutes.
	for job, rates := range map[string][3]float64{"fine": {10, 0, 0}, "idle": {}, "hung": {10, 0, 0}, "always-bad": {10, 1, 1}, "newly-bad": {10, 0, 1}} {
		var good, bad float64
		for ago := time.Hour; ago >= 0; ago -= 15 * time.Second {
			if job == "hung" && ago < 4*time.Minute {
				rates[0] = 0
			}
			good, bad = good+15*rates[0], bad+15*rates[map[bool]int{false: 1, true: 2}[ago < 5*time.Minute]]
			for code, count := range map[string]float64{"200": good, "500": bad} {
				if _, err := appender.Append(0, labels.FromStrings("__name__", "requests_total", "job", job, "version", "1", "code", code), now.Add(-ago).UnixMilli(), math.Floor(count)); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	if err := appender.Commit(); err != nil {
		t.Fatal(err)
	}
	sampler, err := archive.NewSampler("main")
	if err != nil {
		t.Fatal(err)
	}
	plan := watchertest.NewPlan(watchertest.WithRules())
	plan.SeriesSelection = rules.SeriesSelection{LabelMatchers: map[string]string{"job": "$service"}, VersionLabel: "version"}
	const counters = `"errors": "requests_total{code=\"500\"}", "requests": "requests_total"`
	for _, rule := range [][2]string{
		{"error-rate", counters + `, "max": "2%"`},
		{"error-rate", counters},
		{"query", `"expr": "count(requests_total{job=\"$service\", version=\"$version\"})", "max": "5"`},
		{"query", `"expr": "count(requests_total{slot=\"$slot\"})", "max": "5"`}, // only the event knows the slot
	} {
		plan.Rules = append(plan.Rules, rules.RuleSpec{Name: rule[0], Kind: rule[0], Window: watchertest.Minutes(2), WarmUpDuration: watchertest.Minutes(9), Options: json.RawMessage("{" + rule[1] + "}")})
	}
	plan.Rules = append(plan.Rules, rules.RuleSpec{Name: "work", Kind: rules.KindWork, Window: watchertest.Minutes(5), Options: json.RawMessage(`{"requests": "requests_total"}`)})
	for service, want := range map[string]string{
		"fine":       "healthy inconclusive healthy worse=false failed=0%",
		"idle":       "low-traffic inconclusive healthy",
		"always-bad": "breached inconclusive healthy worse=false failed=9%",
		"newly-bad":  "breached inconclusive healthy worse=true failed=1%",
		"hung":       "low-traffic inconclusive healthy breached failed=0%",
		"absent":     "no-data no-data no-data",
	} {
		plan.Service = service
		m := Request{Plan: *plan, Now: now, Sampler: sampler}.readMetrics(t.Context(), rules.Deployment{Service: service, Environment: "production", Version: "1"})
		var got []string
		for _, e := range m.Evaluations {
			got = append(got, e.Verdict.String())
		}
		if m.IsWorseThanEarlier != nil {
			got = append(got, fmt.Sprint("worse=", *m.IsWorseThanEarlier))
		}
		q, _ := servicehealth.NewFailedShareQuery(*plan, "production")
		if share, err := (Request{Plan: *plan, Now: now, Sampler: sampler}).readFailedShare(t.Context(), q); err != nil {
			t.Error(err)
		} else if share != nil {
			got = append(got, fmt.Sprintf("failed=%.0f%%", 100**share))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %s, want %s\n%+v", service, got, want, m.Evaluations)
		}
	}
}
