package callers

import (
	"testing"
	"time"

	judged "github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/rules"
)

func TestOnlyTroubleThatGoesOnAndIsNoOutageAsks(t *testing.T) {
	at := time.Date(2026, 1, 12, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		noted []judged.Finding
		want  rules.Verdict
	}{
		"none":       {nil, rules.VerdictHealthy},
		"it goes on": {[]judged.Finding{{Caller: "web", Since: at}}, rules.VerdictBreached},
		"it ended":   {[]judged.Finding{{Caller: "web", Since: at, EndedAt: at.Add(time.Minute)}}, rules.VerdictHealthy},
		"an outage":  {[]judged.Finding{{Caller: "web", Since: at, Outage: "Others fail too."}}, rules.VerdictHealthy},
	} {
		e := &evidence{}
		e.FollowFindings(c.noted, nil)
		got := e.AddQueryResultsAndEvaluate(at, nil)
		mayRollBack := got.Verdict == rules.VerdictBreached && got.MaxPower != rules.PowerAsk
		if got.Verdict != c.want || mayRollBack {
			t.Errorf("%s: %s, at most %s", name, got.Verdict, got.MaxPower)
		}
	}
}
