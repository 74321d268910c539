package kinds_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// newReferenceService has the same rule, but another [select].
func newReferenceService(spec rules.RuleSpec) rules.ReferenceService {
	return rules.ReferenceService{
		Service: "search", RuleSpec: &spec,
		SeriesSelection: rules.SeriesSelection{LabelMatchers: map[string]string{"app": "$service", "stage": "$environment"}, VersionLabel: "build"},
	}
}

// The queries must use the reference service's own [select], also after the plan was stored in the
// journal.
func TestReferenceServices(t *testing.T) {
	d := rules.Deployment{Service: "checkout", Environment: "production", Version: "2", OccurredAt: time.Unix(1_700_000_000, 0)}
	for _, kind := range kinds.AllRuleKinds() {
		t.Run(kind.Name, func(t *testing.T) {
			spec := readExampleRuleSpec(t, kind)
			options := kind.NewDefaultOptions().(rules.RuleOptions)
			if err := json.Unmarshal(spec.Options, options); err != nil {
				t.Fatal(err)
			}
			without, err := kinds.BuildRules(newPlan(spec))
			if err != nil {
				t.Fatal(err)
			}
			spec.ReferenceServices = []rules.ReferenceService{newReferenceService(spec)}
			text, err := json.Marshal(newPlan(spec))
			if err != nil {
				t.Fatal(err)
			}
			var plan rules.Plan
			if err := json.Unmarshal(text, &plan); err != nil {
				t.Fatal(err)
			}
			built, err := kinds.BuildRules(plan)
			if may := options.Traits().CanUseReferenceServices; (err == nil) != may {
				t.Fatalf("CanUseReferenceServices: %v, but the error is %v", may, err)
			}
			if err != nil {
				return
			}
			queries := slices.DeleteFunc(built[0].Queries(d), func(q rules.Query) bool {
				return slices.ContainsFunc(without[0].Queries(d), func(own rules.Query) bool { return own.PromQLTemplate == q.PromQLTemplate })
			})
			if len(queries) == 0 {
				t.Error("there are no queries")
			}
			for _, q := range queries {
				text, err := promql.BindTemplate(q.PromQLTemplate, q.PlaceholderValues)
				if err != nil || !q.IsOptional || !strings.Contains(text, `app="search"`) || !strings.Contains(text, `stage="production"`) || strings.Contains(text, "build=") || strings.Contains(text, "checkout") {
					t.Errorf("got query %s, %v", text, err)
				}
			}
		})
	}
}

// Another team's plan must not break a rule.
func TestReferenceServicesWithoutUsableRuleAreSkipped(t *testing.T) {
	spec := rules.RuleSpec{Name: "errors", Kind: "error-rate", Window: rules.Duration(5 * time.Minute), Options: []byte(`{"errors":"e_total","requests":"r_total"}`)}
	broken := spec
	broken.Options = []byte(`{"errors":"e_total","requests":"r_total","from_the_future":1}`)
	limit := spec
	limit.EvaluationMethod, limit.Options = "threshold", []byte(`{"errors":"e_total","requests":"r_total","max":"1%"}`)
	spec.ReferenceServices = []rules.ReferenceService{newReferenceService(broken), newReferenceService(limit), {Service: "cart"}, {Service: "mail", MissingReason: "It has no plan."}}
	built, err := kinds.BuildRules(newPlan(spec))
	if err != nil {
		t.Fatal(err)
	}
	d := rules.Deployment{Service: "checkout", Version: "2", OccurredAt: time.Unix(1_700_000_000, 0)}
	for _, q := range built[0].Queries(d) {
		if !strings.Contains(q.PromQLTemplate, "checkout") {
			t.Errorf("got query %s", q.PromQLTemplate)
		}
	}
	_, evaluation := picturetest.Scene{Before: picturetest.Failing(10, 0.01), Version: picturetest.Failing(10, 0.01)}.Bake(built[0])
	for _, why := range []string{"Not compared with search. Its rule can't be built: options of kind \"error-rate\"", "Not compared with search. Its rule compares nothing.", "Not compared with cart. Its rule is unknown.", "Not compared with mail. It has no plan."} {
		if !strings.Contains(evaluation.Reason, why) {
			t.Errorf("%q is missing in %s", why, evaluation.Reason)
		}
	}
}
