package loop_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/report"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// pagesWorld deploys the services a0, a1, … of one owner, and b0, b1, … of another. Its channels confirm every message.
type pagesWorld struct {
	*ownerHarness
	a, b      int
	power     rules.Power
	noControl bool
	release   string
	change    func(*rules.Plan)
	breakdown func(service string) *rules.Breakdown
	// breachAfter is by rule, or by service and rule. Default: errors at once, and slow never.
	breachAfter map[string]time.Duration

	deliveredCount int
	histories      map[uint64][]watcher.Entry
	pages          []watcher.Entry
}

func (w *pagesWorld) planFor(d rules.Deployment) *rules.Plan {
	return watchertest.NewPlan(watchertest.WithRules("errors", "slow"), watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) {
		p.Service, p.Owner, p.NotificationChannels.PagingChannels = d.Service, d.Service[:1], []string{"pager"}
		p.Authorities[0].Power, p.Authorities[0].VoteTimeout, p.BakeDuration = w.power, watchertest.Minutes(3), watchertest.Minutes(8)
		if d.Version == "1" {
			p.BakeDuration = rules.Duration(15 * time.Second)
		} else if w.change != nil {
			w.change(p)
		}
	})
}

func (w *pagesWorld) buildRules(p rules.Plan) (built []rules.Rule, _ error) {
	for _, spec := range p.Rules {
		after := map[string]time.Duration{"slow": time.Hour}[spec.Name]
		for _, key := range []string{spec.Name, p.Service + " " + spec.Name} {
			if set, isSet := w.breachAfter[key]; isSet {
				after = set
			}
		}
		var first time.Time
		built = append(built, scriptedRule{name: spec.Name, callLog: &evidenceCallLog{}, evaluate: func(at time.Time, value float64) rules.Evaluation {
			if first.IsZero() {
				first = at
			}
			if at.Sub(first) < after {
				value = 0
			}
			e := evaluateValueAboveOneAsBreach(at, value)
			if e.BadEvents, e.TotalEvents = 100*value, 1000; !w.noControl {
				e.Comparisons = []rules.ComparisonResult{{ControlKind: rules.ControlPreviousVersion, ControlTotalEvents: 1000}}
			}
			if w.breakdown != nil {
				e.Breakdown = w.breakdown(p.Service)
			}
			return e
		}})
	}
	return built, nil
}

func (w *pagesWorld) run(t *testing.T, play func()) {
	t.Helper()
	w.histories = map[uint64][]watcher.Entry{}
	w.ownerHarness = &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"bad"}}, modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.PlanForDeployment, c.BuildRules = w.planFor, w.buildRules
	}}
	runHarnessTest(t, w.ownerHarness, func(*ownerHarness) {
		for _, version := range []string{"1", "bad"} {
			w.pass(45 * time.Second)
			for owner, count := range map[string]int{"a": w.a, "b": w.b} {
				for i := range count {
					w.deployAndAnnounce(version, func(d *rules.Deployment) {
						d.Release, d.Service, d.EventID = w.release, fmt.Sprint(owner, i), fmt.Sprint(owner, i, "@", version)
					})
				}
			}
		}
		play()
	})
}

func (w *pagesWorld) pass(d time.Duration) {
	const step = 15 * time.Second
	for w.deliver(); d > 0; d -= step {
		w.advanceFakeTime(step)
		w.deliver()
	}
}

func (w *pagesWorld) entries() []watcher.Entry {
	w.journal.Lock()
	defer w.journal.Unlock()
	return slices.Clip(w.journal.entries)
}

func (w *pagesWorld) deliver() {
	for _, e := range w.entries()[w.deliveredCount:] {
		w.deliveredCount++
		watch := e.EffectiveWatchSeq()
		w.histories[watch] = append(w.histories[watch], e)
		_, audiences := messages.BuildMessageAboutLastEntry(w.histories[watch])
		if slices.Contains(audiences, actions.AudiencePage) {
			w.pages = append(w.pages, e)
		}
		if len(audiences) > 0 {
			w.record(e, watcher.NotificationDelivery{Channel: "chat", Audience: actions.AudienceChat, Receipt: "ok"})
		}
	}
}

func (w *pagesWorld) record(e watcher.Entry, told watcher.NotificationDelivery) {
	told.NotifiedEntrySeq = e.Seq
	if err := w.replicas[len(w.replicas)-1].RecordDeliveryResult(w.t.Context(), e.Lane, told); err != nil {
		w.t.Fatal(err)
	}
}

// expectPaged takes the owner of each watch that has paged.
func (w *pagesWorld) expectPaged(want string) {
	w.t.Helper()
	var owners, all []string
	seen := map[uint64]bool{}
	for _, e := range w.pages {
		if all = append(all, fmt.Sprint(e.Lane.Service, " ", e.Kind, e.NoteTopic)); !seen[e.WatchSeq] {
			seen[e.WatchSeq], owners = true, append(owners, e.Lane.Service[:1])
		}
	}
	if slices.Sort(owners); strings.Join(owners, "") != want {
		w.t.Fatalf("%d watches paged with %d messages, want %q: %.300s", len(owners), len(all), want, strings.Join(all, ", "))
	}
}

func withoutWayBack(p *rules.Plan) { p.Rollbacks = nil }

func TestOneCauseIsOnePageForEachOwner(t *testing.T) {
	t.Parallel()
	for name, w := range testsize.Cases(map[string]*pagesWorld{
		"questions":                   {power: rules.PowerAsk},
		"countdowns":                  {power: rules.PowerVeto},
		"rollbacks":                   {power: rules.PowerAuto},
		"one release":                 {power: rules.PowerAsk, release: "r"},
		"notifications":               {power: rules.PowerNotify},
		"no way back":                 {power: rules.PowerAuto, change: withoutWayBack},
		"questions without control":   {power: rules.PowerAuto, noControl: true},
		"no way back without control": {power: rules.PowerAuto, noControl: true, change: withoutWayBack},
	}) {
		t.Run(name, func(t *testing.T) {
			if w.a, w.b = 25, 25; testing.Short() || name != "rollbacks" {
				w.a, w.b = 3, 2
			}
			w.breachAfter = map[string]time.Duration{"slow": time.Minute}
			w.run(t, func() {
				w.pass(9 * time.Minute)
				w.expectPaged("ab")
				var history report.History
				for _, e := range w.entries() {
					history.AddEntry(e)
				}
				want := map[string]string{"pages": "2", "rollbacks": "0"}
				if name == "rollbacks" || name == "countdowns" {
					want["rollbacks"] = fmt.Sprint(w.a + w.b)
				}
				for _, f := range history.BuildReport(report.Scope{To: time.Now()}).Response {
					if want[f.Key] == f.Text {
						delete(want, f.Key)
					}
				}
				if len(want) > 0 {
					w.t.Errorf("the report lacks %v", want)
				}
			})
		})
	}
}

func TestOtherCausesPageByThemselves(t *testing.T) {
	for name, w := range map[string]*pagesWorld{
		"another symptom": {breachAfter: map[string]time.Duration{"a1 errors": time.Hour, "a1 slow": 0}},
		"another error":   {breakdown: func(s string) *rules.Breakdown { return &rules.Breakdown{ErrorKinds: []rules.ErrorKind{{Name: s}}} }},
		"another route": {breakdown: func(s string) *rules.Breakdown {
			return &rules.Breakdown{Parts: []rules.Part{{Name: s, BadEvents: 9, TotalEvents: 9, IsWorse: true}, {TotalEvents: 90}}}
		}},
		"much later":     {breachAfter: map[string]time.Duration{"a1 errors": 6 * time.Minute}},
		"another pager":  {change: func(p *rules.Plan) { p.NotificationChannels.PagingChannels = []string{p.Service} }},
		"no chat":        {change: func(p *rules.Plan) { p.NotificationChannels.ChatChannels = nil }},
		"one stays live": {change: func(p *rules.Plan) { p.Rollbacks[0].IsDeploymentReversible = new(p.Service == "a0") }},
	} {
		t.Run(name, func(t *testing.T) {
			w.a, w.power = 2, rules.PowerAuto
			w.run(t, func() {
				w.pass(7 * time.Minute)
				w.expectPaged("aa")
			})
		})
	}
}

func TestEveryFailedRollbackPages(t *testing.T) {
	w := &pagesWorld{a: 3, power: rules.PowerAuto}
	w.run(t, func() {
		w.Lock()
		w.rollbackError = actions.MarkErrorPermanent(errors.New("forbidden"))
		w.Unlock()
		w.pass(time.Minute)
		w.expectPaged("aaa")
	})
}

func TestSecondRuleJoinsThePageWhoseCommandStillRollsBack(t *testing.T) {
	w := &pagesWorld{a: 1, power: rules.PowerAsk, breachAfter: map[string]time.Duration{"slow": 30 * time.Second}}
	w.run(t, func() {
		w.pass(75 * time.Second)
		if ruled := w.journal.entriesOfKind(watcher.EntryRulingChanged); len(ruled) != 2 || len(w.pages) != 1 {
			w.t.Fatalf("%d rulings and %d pages", len(ruled), len(w.pages))
		}
		if _, err := w.answerAsMessageSays(w.pages[0], "ben", authority.ChoiceKeepVersion); !errors.Is(err, authority.ErrVoteForOtherQuestion) {
			w.t.Errorf("keeping it without knowing of the second rule: %v", err)
		}
		if _, err := w.answerAsMessageSays(w.pages[0], "ben", authority.ChoiceRollBack); err != nil {
			w.t.Error(err)
		}
	})
}

func TestPageIsJoinedAfterARestart(t *testing.T) {
	w := &pagesWorld{a: 3, power: rules.PowerAsk, breachAfter: map[string]time.Duration{"a0 errors": 2 * time.Minute}}
	w.run(t, func() {
		w.pass(time.Minute)
		w.crashAndRestart(w.journal.entryCount(), time.Second)
		w.pass(8 * time.Minute)
		w.expectPaged("a")
	})
}

func TestCountdownsStartAgainIfTheirPageWasAnswered(t *testing.T) {
	w := &pagesWorld{a: 3, power: rules.PowerVeto}
	w.run(t, func() {
		w.pass(time.Minute)
		w.voteOn(w.pages[0], "ben", authority.ChoiceKeepVersion)
		w.pass(3 * time.Minute)
		if decided := w.journal.entriesOfKind(watcher.EntryRollbackDecided); len(decided) > 0 {
			w.t.Fatalf("%d rollbacks that no page had announced in time", len(decided))
		}
		w.pass(4 * time.Minute)
		if decided := w.journal.entriesOfKind(watcher.EntryRollbackDecided); len(decided) != 2 {
			w.t.Errorf("%d rollbacks: %s", len(decided), w.journal.summary())
		}
	})
}

func TestBreachThatOutlastsItsPagePagesOnceMore(t *testing.T) {
	for name, end := range map[string]func(*pagesWorld){
		"replaced": func(w *pagesWorld) { w.supersede(w.pages[0]) },
		"undelivered": func(w *pagesWorld) {
			w.record(w.pages[0], watcher.NotificationDelivery{Channel: "pager", FailureReason: "down"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := &pagesWorld{a: 4, power: rules.PowerAuto, change: withoutWayBack}
			w.run(t, func() {
				w.pass(time.Minute)
				end(w)
				w.pass(time.Minute)
				w.expectPaged("a")
				w.pass(4 * time.Minute)
				w.expectPaged("aa")
			})
		})
	}
}

func TestVoteFromThePageOfAReleaseReachesAllAfterASecondRule(t *testing.T) {
	w := &pagesWorld{a: 3, power: rules.PowerAsk, release: "r", breachAfter: map[string]time.Duration{"errors": 15 * time.Second, "a0 errors": 0, "a0 slow": 45 * time.Second}}
	w.run(t, func() {
		w.pass(90 * time.Second)
		_, err := w.answerAsMessageSays(w.pages[0], "ben", authority.ChoiceRollBack)
		if decided := w.journal.entriesOfKind(watcher.EntryRollbackDecided); err != nil || len(decided) != 3 {
			w.t.Errorf("%d rollbacks: %v", len(decided), err)
		}
	})
}

func TestLostMetricsPageOnceMoreWhenTheWatchesEnd(t *testing.T) {
	w := &pagesWorld{a: 5, power: rules.PowerAuto, change: func(p *rules.Plan) {
		p.BakeDuration, p.MaxBlindDuration = watchertest.Minutes(1), watchertest.Minutes(1)
	}}
	w.run(t, func() {
		w.Lock()
		w.isPrometheusDown = true
		w.Unlock()
		w.pass(5 * time.Minute)
		if len(w.pages) != 2 {
			w.t.Errorf("%d pages", len(w.pages))
		}
	})
}
