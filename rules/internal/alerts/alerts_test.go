package alerts

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

func TestWrongOptionsAreNamed(t *testing.T) {
	for want, options := range map[string]Options{
		"names, not 0":                {},
		"names, not 21":               {Names: make([]string, 21)},
		"name 2 must":                 {Names: []string{"A", "High.*"}},
		"labels: unknown placeholder": {Names: []string{"A"}, Labels: map[string]string{"app": "$servce"}},
	} {
		if err := options.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", options, err, want)
		}
	}
}

func TestNamesStayText(t *testing.T) {
	r, err := (&Options{Names: []string{`p99.9 > "$version"`}}).BuildRule(rules.RuleSettings{})
	if err != nil {
		t.Fatal(err)
	}
	text, err := promql.BindTemplate(r.Queries(rules.Deployment{})[0].PromQLTemplate, nil)
	if want := `=~"p99\\.9 > \"\\$version\""`; err != nil || !strings.Contains(text, want) {
		t.Errorf("got %s, %v", text, err)
	}
}

func TestLabelsSayWhoseAlertItIs(t *testing.T) {
	r := &rule{}
	r.settings.SeriesSelection.LabelMatchers = map[string]string{"job": "$service", "namespace": "live"}
	for text, want := range map[string]owner{
		"": thisService, "job=shop": thisService, "service=shop env=prod": thisService, "job=kube-state-metrics container=shop": thisService,
		"job=basket": otherService, "service=shop-admin namespace=live": otherService, "namespace=test": otherService,
		"job=shop namespace=test": otherEnvironment, "app=shop environment=staging": otherEnvironment, "app=shop job=shop-staging": otherEnvironment,
	} {
		has := map[string]string{}
		for pair := range strings.FieldsSeq(text) {
			name, value, _ := strings.Cut(pair, "=")
			has[name] = value
		}
		if got := r.identify(rules.Deployment{Service: "shop", Environment: "production"}).findOwner(has); got != want {
			t.Errorf("%q: got %d, want %d", text, got, want)
		}
	}
}
