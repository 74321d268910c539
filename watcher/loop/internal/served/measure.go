package served

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// measure needs no version label, because the journal says which version was live when.
type measure struct {
	symptom serving.Symptom
	queries func(span time.Duration) (sum, count rules.Query)
	margin  rules.Margin
}

func listMeasures(plan rules.Plan, environment string) (all []measure) {
	plan.Rules = slices.DeleteFunc(slices.Clone(plan.Rules), func(r rules.RuleSpec) bool { return r.EnforcementMode == rules.ModeShadow })
	for _, source := range servicehealth.SourcesOf(plan, environment) {
		switch source.Measure {
		case picture.Errors:
			all = append(all, measure{serving.Errors, source.TotalsQueries, findMargin(plan, "error-rate")}, measure{serving.Refusals, source.UnsuccessfulQueries, rules.Margin{}})
		case picture.MeanDuration:
			all = append(all, measure{serving.Slowness, source.TotalsQueries, rules.Margin{Factor: findMargin(plan, "latency").Factor}})
		default:
			all = append(all, measure{serving.Downtime, source.TotalsQueries, rules.Margin{}})
		}
	}
	return all
}

// findMargin returns the worse_by of the first rule of a kind.
func findMargin(plan rules.Plan, kind string) rules.Margin {
	for _, spec := range plan.Rules {
		if spec.Kind == kind {
			return spec.RegressionMargin
		}
	}
	return rules.Margin{}
}

// newCourse has only what people allow.
func (m measure) newCourse(q target.Question) serving.Course {
	return serving.Course{Symptom: m.symptom, Accepted: q.Accepted.Of(m.symptom), Margin: m.margin}
}
