package livecheck

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestOtherPodsOfTheNamespaceAreNotTheWorkloads(t *testing.T) {
	server, closeServer, err := openTestPrometheus(`http_server_requests_seconds_count{job="cart",namespace="shop",pod="cart-5d4f8b7c9-x2x4z",status="200"} rises 20
http_server_requests_seconds_count{job="admin",namespace="shop",pod="cart-admin-5d4f8b7c9-x2x4z",status="200"} rises 20
up{job="cart",namespace="shop",pod="cart-5d4f8b7c9-x2x4z"} is 1`)
	if err != nil {
		t.Fatal(err)
	}
	defer closeServer()
	_, plans := loadTestPlans(t, "correct")
	plan := plans[0]
	plan.Service, plan.Rules = "cart.shop", plan.Rules[:1]
	plan.SeriesSelection = rules.SeriesSelection{LabelMatchers: map[string]string{"namespace": "shop"}, PodLabel: "pod"}
	for file, want := range map[string]string{"workloads/cluster/shop/cart": "Live now: cart-5d4f8b7c9-x2x4z", "cart.toml": "cart-admin-5d4f8b7c9-x2x4z"} {
		plan.File = file
		findings := newTestChecker(server).CheckPlan(t.Context(), plan)
		if slices.ContainsFunc(findings, isNoNote) || !slices.ContainsFunc(findings, func(f Finding) bool { return strings.HasSuffix(f.Message, want) }) {
			t.Errorf("%s: got %+v", file, findings)
		}
	}
}

func TestAPlanWithPodsNamesItsGuessAndNeedsNoTargets(t *testing.T) {
	t.Parallel()
	_, plans := loadTestPlans(t, "correct")
	plan := plans[slices.IndexFunc(plans, func(p rules.Plan) bool { return p.Service == "mailer" })]
	plan.Rules = append(slices.Clone(plan.Rules),
		rules.RuleSpec{Kind: rules.KindPods, Options: []byte(`{}`)},
		rules.RuleSpec{Kind: rules.KindWork, Origin: rules.OriginShape, Options: []byte(`{"requests": "mails_total"}`)})
	got := fmt.Sprint(newTestChecker(sharedPrometheus).CheckPlan(t.Context(), plan))
	if !strings.Contains(got, "guessed that mails_total") || strings.Contains(got, "never starts") {
		t.Errorf("got %s", got)
	}
}
