package cli

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// newFullyExplainedTestWatch returns a watch with everything that explain can show.
func newFullyExplainedTestWatch() watcher.WatchView {
	w := newTestWatchWithOpenQuestion()
	w.Plan.Rules = []rules.RuleSpec{
		{Name: "5xx", Kind: "error-rate", Severity: rules.SeverityCritical, EnforcementMode: rules.ModeEnforce},
		{Name: "restarts", Kind: "crash", Severity: rules.SeverityWarning, EnforcementMode: rules.ModeShadow},
	}
	w.Ruling = &authority.Ruling{
		Power: rules.PowerAsk, DecidingRuleName: "5xx", BreachedRuleNames: []string{"5xx"}, RollbackTarget: authority.RollbackTarget{Version: "2.3.9"}, AuthorityIndex: 1,
		Reasons:            []string{"4.1% of requests fail (41 of 1,000). Limit: 1%."},
		MatchedAuthority:   rules.AuthorityClause{Power: rules.PowerAuto, RequiredVotesByGroup: map[string]int{"oncall": 1}, VoteTimeout: rules.Duration(15 * time.Minute), OnVoteTimeout: rules.RollBackOnVoteTimeout},
		AskedPeopleByGroup: map[string][]string{"oncall": {"ana", "bea"}},
		PowerLimits:        []authority.PowerLimit{{Name: "attribution", MaxPower: rules.PowerAsk, Reason: "The cause is unclear.", IsSafetyGuard: true}},
		Evaluations: []rules.Evaluation{
			{
				RuleName: "5xx", Verdict: rules.VerdictBreached, Reason: "4.1% of requests fail (41 of 1,000). Limit: 1%.", EvaluatedInstant: testNow.Add(-2 * time.Minute),
				Window: rules.Duration(5 * time.Minute), PromQL: rules.NewQueryText(`sum(x{v="2.4.0"})`),
				ReferenceObservations: []rules.ReferenceObservation{
					{Service: "search", BadEvents: 10, TotalEvents: 2000, UsualBadShare: 0.001, IncreaseAboveNormal: 0.004},
					{Service: "cart", BadEvents: 2, TotalEvents: 2000, UsualBadShare: 0.001},
					{Service: "mail", NotComparedReason: "Its last deployment hasn't passed."},
				},
				Attribution: rules.BreachAttribution{Cause: rules.CauseUnknown, Reasons: []string{"payments 3.1.0 went live when it began."}},
			},
			{RuleName: "restarts", Verdict: rules.VerdictInconclusive, Reason: "0 restarts in 5m. Limit: 0.", Window: rules.Duration(5 * time.Minute)},
		},
	}
	return w
}

func TestExplain(t *testing.T) {
	for name, test := range map[string]struct {
		watch watcher.WatchView
		want  string
	}{
		"question": {newFullyExplainedTestWatch(), `checkout 2.4.0 (production): 4.1% of requests fail (41 of 1,000).

Decision
  Rule "5xx" is breached. The plan's [[authority]] no. 2 applies. 1 of oncall must agree to a rollback. Without an answer within 15m, the new version stays live.
  oncall: ana and bea.
  Asking first: The cause is unclear.

Rule "5xx": breached at 11:58
  4.1% of requests fail (41 of 1,000).
  Limit: 1%.
  search: 0.5% (10 of 2,000). Usual: 0.1%. This increase doesn't count against the deployment.
  cart: 0.1% (2 of 2,000). Usual: 0.1%.
  The cause is unclear. payments 3.1.0 went live when it began.
  Kind: error-rate, severity: critical, mode: enforce, counted over: 5m.
  Query: sum(x{v="2.4.0"})

Rule "restarts": inconclusive
  0 restarts in 5m.
  Limit: 0.
  Kind: crash, severity: warning, mode: shadow, counted over: 5m.
`},
		"no breach": {newBakingTestWatch(), `checkout 2.4.0 (production): No problem found so far.

Decision
  No rule is breached.

Rule "latency": healthy
  0.2% of requests take longer than 250ms (2 of 1,000).
`},
		"only remembered": {watcher.WatchView{
			WatchSeq: 3, Version: "1", Lane: rules.LaneID{Environment: "production", Service: "checkout"},
			Phase: watcher.PhaseClosed, Outcome: watcher.OutcomePassed, Reason: "Proved healthy 10m early.", OpenedAt: testNow,
		}, `checkout 1 (production) passed.

Decision
  Proved healthy 10m early.

Rules
  What they saw isn't stored anymore.
`},
	} {
		t.Run(name, func(t *testing.T) {
			b := newCLITest(t)
			b.fakeDesk.watches = []watcher.WatchView{test.watch}
			b.runAndExpectExitCode(0, "explain", "checkout")
			if got := b.stdout.String(); got != test.want {
				t.Errorf("got\n%s\nwant\n%s", got, test.want)
			}
		})
	}
	t.Run("JSON", func(t *testing.T) {
		b := newCLITest(t)
		b.fakeDesk.watches = []watcher.WatchView{newFullyExplainedTestWatch()}
		b.runAndExpectExitCode(0, "explain", "checkout", "--output", "json")
		var got struct {
			Power       rules.Power
			Rule        string
			Authority   int
			Attribution rules.BreachAttribution
			Ceilings    []authority.PowerLimit
			Rules       []struct {
				Kind   string
				Answer rules.Evaluation
			}
		}
		if err := json.Unmarshal(b.stdout.Bytes(), &got); err != nil {
			t.Fatal(err)
		}
		if got.Power != rules.PowerAsk || got.Rule != "5xx" || got.Authority != 2 || got.Attribution.Cause != rules.CauseUnknown || len(got.Ceilings) != 1 ||
			len(got.Rules) != 2 || got.Rules[0].Kind != "error-rate" || got.Rules[0].Answer.PromQL.String() == "" {
			t.Errorf("got %+v", got)
		}
	})
}
