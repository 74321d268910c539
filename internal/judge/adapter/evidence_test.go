package adapter

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

type doubter struct{ lessons int }

func (d *doubter) Learn(*picture.Past) { d.lessons++ }
func (*doubter) Focus() picture.Focus  { return picture.Focus{} }

func (*doubter) Judge(*picture.Step) guard.Finding {
	f := guard.Found(rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto})
	f.Note(guard.WeakSign, "Single restarts don't prove a crash.")
	return f
}

func TestRuleThatIsUsedAloneHasOnlyThePowerThatItsDoubtsLeave(t *testing.T) {
	d, rule := rules.Deployment{Service: "shop", OccurredAt: time.Unix(1e9, 0)}, &doubter{}
	source := read.NewSource(&rules.RuleSettings{EvaluationInterval: rules.Duration(time.Minute)}, promql.SeriesScope{})
	source.Requests, _ = promql.ParseSelector("requests_total")
	e := NewEvidence(source, d, rule)
	for _, age := range []time.Duration{time.Minute, 2 * time.Minute} {
		got := e.AddQueryResultsAndEvaluate(d.OccurredAt.Add(age), make([]rules.QueryResult, len(source.Queries(d))))
		if got.MaxPower != rules.PowerAsk || rule.lessons != 1 {
			t.Errorf("%+v, after %d lessons", got, rule.lessons)
		}
	}
}
