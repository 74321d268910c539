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
	t.Parallel()
	for id, owners := range map[*identity]map[owner][]string{
		{service: "shop", wanted: labelSet{"job": "shop", "namespace": "live"}}: {
			thisService:  {"", "job=shop", "service=shop env=PRD", "env=prod-eu", "job=kube-state-metrics container=shop", "pod=shop-0", "job=shop pod=web-0"},
			unclear:      {"job=node-exporter", "service=shop env=blue", "pod=acme-shop-7d9f8b6c5-x4k2p", "service=shop-canary"},
			otherService: {"job=basket", "service=shop-admin namespace=live", "pod=basket-x4k2p"},
			elsewhere:    {"namespace=test", "job=shop namespace=test", "app=shop environment=pre-prod", "app=shop job=shop-staging", "job=basket env=staging"},
		},
		{service: "checkout.shop", wanted: labelSet{"namespace": "shop"}, isShared: true}: {
			thisService: {
				"service=checkout.shop", "job=checkout", "namespace=shop job=shop/checkout", "statefulset=checkout pod=kube-state-metrics-0",
				"pod=checkout-7d9f8b6c5-x4k2p container=app", "namespace=edge exported_namespace=shop exported_service=checkout pod=ingress-x4k2p",
			},
			otherService: {"namespace=shop pod=cart-5c6d7f8b9-q7w2z", "pod=checkout-worker-5c6d7f8b9-q7w2z", "deployment=cart job=kube-state-metrics"},
			elsewhere:    {"namespace=test deployment=checkout", "pod=checkout-worker-0 app=checkout"},
		},
		{service: "checkout.shop"}:                                          {thisService: {"namespace=shop deployment=checkout"}, elsewhere: {"namespace=test deployment=checkout"}},
		{service: "shop", workloads: []string{"web"}}:                       {thisService: {"deployment=web", "pod=web-1"}, otherService: {"pod=shop-admin-0"}},
		{service: "mail", wanted: labelSet{"queue": "mail"}, isExact: true}: {thisService: {"queue=mail job=mq"}, otherService: {"queue=sms"}, elsewhere: {"job=mail"}},
	} {
		id.environment, id.podLabels = "production", podLabels
		for want, texts := range owners {
			for _, text := range texts {
				has := labelSet{}
				for pair := range strings.FieldsSeq(text) {
					name, value, _ := strings.Cut(pair, "=")
					has[name] = value
				}
				if got, _ := id.findOwner(has); got != want {
					t.Errorf("%s, %q: got %d, want %d", id.service, text, got, want)
				}
			}
		}
	}
}
