package dashboard

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestWatchPageTellsWhoDecidedEvenAfterTheLaneHasForgottenIt(t *testing.T) {
	l := newFixture().addService("checkout", askOnCall)
	path := l.watchPath()
	l.breach(func(e *rules.Evaluation) {
		e.Attribution = rules.BreachAttribution{Cause: rules.CauseThisDeployment, Reasons: []string{"It began with the deployment."}}
	})
	l.apply(l.newVote("ana", authority.ChoiceRollBack))
	l.expectTextsInOrder(t, path, "checkout is being rolled back to 2.3.9")
	l.endRollback(actions.ResultDone)
	for i := range 30 {
		l.wait(time.Minute)
		l.deploy(fmt.Sprint("3.0.", i))
	}
	l.expectTextsInOrder(t, path, "checkout 2.4.0 was rolled back to 2.3.9", "It began with the deployment.", "limit 1%", "Open in Prometheus", "eve deployed 2.4.0.",
		"The plan requires 1 vote from oncall.", "paged through pager", "ana voted to roll back", "Identified by login.")
	for _, unknown := range []string{"0", "2", "999", "x"} {
		l.expectTextsInOrder(t, WatchPathPrefix+unknown, "error: not found")
	}
}

func TestQuestionIsShownWhileTheJournalHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newFixture().addService("checkout", askOnCall)
		l.breach()
		l.ReadWatch = func(ctx context.Context, _ uint64) ([]watcher.Entry, error) { <-ctx.Done(); return nil, ctx.Err() }
		l.expectTextsInOrder(t, l.watchPath(), "Roll back to 2.3.9", "The journal can’t be read")
	})
}

func TestRollbackIsRecommendedOnlyIfTheVersionIsTheLikelyCause(t *testing.T) {
	for cause, want := range map[rules.BreachCause]bool{rules.CauseThisDeployment: true, rules.CauseUnknown: false} {
		l := newFixture().addService("checkout", askOnCall)
		l.breach(func(e *rules.Evaluation) { e.Attribution.Cause = cause })
		if page := l.fetchHTML("/", "ben"); strings.Contains(page, `class="primary"`) != want || !strings.Contains(page, `value="roll-back"`) {
			t.Errorf("%s: want a button to roll back, recommended: %t", cause, want)
		}
	}
}

var (
	buttonPattern = regexp.MustCompile(`name="choice" value="([a-z-]+)"`)
	pageDefects   = []string{"error: ", "<img", "javascript:", "%!", "NaN", "ZgotmplZ", "1 Jan", " style="}
)

func TestWhateverHappensPagesAreSafeAndTheirButtonsWork(t *testing.T) {
	people := rapid.SampledFrom([]string{"ana", "ben", "eve", "stranger", ""})
	rapid.Check(t, func(t *rapid.T) {
		l := newFixture().addService("checkout", askOnCall, func(p *rules.Plan) {
			a := &p.Authorities[0]
			a.Power = rapid.SampledFrom([]rules.Power{rules.PowerAsk, rules.PowerVeto, rules.PowerAuto, rules.PowerNotify}).Draw(t, "power")
			a.RequiredVotesByGroup["oncall"], a.WithdrawQuestionOnRecovery = rapid.IntRange(1, 2).Draw(t, "votes"), rapid.Bool().Draw(t, "withdraw")
		})
		paths := rapid.SampledFrom([]string{"/", l.watchPath()})
		t.Repeat(map[string]func(*rapid.T){
			"breach": func(*rapid.T) { l.breach() },
			"measure": func(t *rapid.T) {
				l.measure(rules.Verdict(rapid.IntRange(0, int(rules.VerdictBlind)).Draw(t, "verdict")), 0.005)
			},
			"wait": func(t *rapid.T) { l.wait(time.Duration(rapid.IntRange(1, 900).Draw(t, "seconds")) * time.Second) },
			"vote": func(t *rapid.T) {
				l.apply(l.newVote(people.Draw(t, "voter"), rapid.SampledFrom(authority.AllVoteChoices()).Draw(t, "choice")))
			},
			"end the rollback": func(t *rapid.T) {
				l.endRollback(rapid.SampledFrom([]actions.RollbackResultStatus{actions.ResultDone, actions.ResultFailed, actions.ResultUnknown}).Draw(t, "result"))
			},
			"": func(t *rapid.T) {
				viewer := people.Draw(t, "viewer")
				page := l.fetchHTML(paths.Draw(t, "path"), viewer)
				for _, defect := range pageDefects {
					if strings.Contains(page, defect) {
						t.Fatalf("%q is in %s", defect, page)
					}
				}
				for _, button := range buttonPattern.FindAllStringSubmatch(page, -1) {
					in := l.newVote(viewer, authority.VoteChoice(button[1]))
					if e, _ := l.NextEntry(in); e.Kind != watcher.EntryVoted {
						t.Fatalf("the button %s leads to %+v", button[1], e)
					}
				}
			},
		})
	})
}

func TestStreamTellsOfChangesAndEndsWithTheReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started, response := time.Now(), httptest.NewRecorder()
		New(Sources{CountChanges: func(context.Context) (uint64, error) {
			if time.Since(started) > 8*time.Second {
				return 0, errors.New("not active")
			}
			return uint64(min(time.Since(started)/time.Second, 2)), nil
		}}).streamChanges(t.Context(), response)
		if events := strings.Count(response.Body.String(), "data:"); events != 4 {
			t.Errorf("%d events, want one at the start, two for changes, and one after the silence", events)
		}
	})
}

func TestPassDespiteAShadowBreachIsExplained(t *testing.T) {
	l := newFixture().addService("checkout", func(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeShadow })
	path := l.watchPath()
	l.breach()
	l.expectTextsInOrder(t, "/", "Breached", "shadow")
	l.wait(time.Hour)
	l.breach()
	l.expectTextsInOrder(t, path, "checkout 2.4.0 passed only because its plan is in shadow mode", "4.1%")
	l.expectTextsInOrder(t, "/", "Failed in shadow", "4.1%", "would have rolled it back to 2.3.9")
}

func TestOldWatchDoesNotClaimToKnowWhatIsLive(t *testing.T) {
	l := newFixture().addService("checkout", askOnCall)
	path := l.watchPath()
	l.breach()
	l.apply(l.newVote("ana", authority.ChoiceKeepVersion))
	l.wait(time.Hour)
	l.measure(rules.VerdictHealthy, 0.003)
	l.deploy("2.4.1")
	l.expectTextsInOrder(t, path, "checkout 2.4.0 stayed live by vote ana voted to keep it")
}

func TestServicesPathWithASlashListsThemAll(t *testing.T) {
	f := newFixture()
	f.addService("checkout")
	f.addService("search")
	f.expectTextsInOrder(t, "/services/", "Services · Bakewatch", "checkout", "search")
}

func TestRunningWatchDoesNotCountAgainstItsService(t *testing.T) {
	l := newFixture().addService("checkout")
	l.expectTextsInOrder(t, "/services/checkout", "The previous deployment passed")
	l.deploy("2.4.1")
	l.expectTextsInOrder(t, "/services/checkout", "1 of the last 2 deployments passed")
}

func TestWatchPageGivesTheReasoningOnceAndAsText(t *testing.T) {
	l := newFixture().addService("checkout", askOnCall)
	path := l.watchPath()
	l.breach(func(e *rules.Evaluation) {
		e.Attribution = rules.BreachAttribution{Cause: rules.CauseUnknown, Reasons: []string{"Only <b>a</b> is affected."}}
		e.Reasoning = &rules.Reasoning{Worse: "More fail.", Harm: "Users.", Blame: e.Attribution.String(), Guards: []string{"few instances"}}
	})
	lines := []string{"Symptom", "More fail.", "Impact", "Users.", "Cause", "Only <b>a</b> is affected."}
	l.expectTextsInOrder(t, path, append(lines, "Asking first: The cause is unclear. What happened")...)
	l.apply(l.newVote("ana", authority.ChoiceRollBack))
	l.endRollback(actions.ResultDone)
	l.wait(time.Minute)
	l.deploy("3.0.0")
	l.expectTextsInOrder(t, path, lines...)
}

func TestRollbackThatDidNotHelpPutsTheBlameInDoubt(t *testing.T) {
	const doubt = "2.4.0 may not be the cause"
	f := newFixture()
	l := f.addService("checkout")
	path := l.watchPath()
	l.breach(func(e *rules.Evaluation) { e.Attribution.Cause = rules.CauseThisDeployment })
	l.endRollback(actions.ResultDone)
	l.wait(11 * time.Minute)
	l.breach()
	f.expectTextsInOrder(t, "/", "checkout 2.4.0 was rolled back", doubt)
	f.expectTextsInOrder(t, path, "checkout 2.4.0 was rolled back", doubt, "Cause", doubt)
	f.expectTextsInOrder(t, "/services/checkout", "2.4.0", "Cause in doubt")
}

func TestSlowdownIsShownInMillisecondsWithItsRelease(t *testing.T) {
	l := newFixture().addService("checkout", askOnCall, func(p *rules.Plan) { p.Rules[0].Kind = "latency" })
	l.breach(func(e *rules.Evaluation) {
		e.Latency, e.Comparisons = "p99 latency is about 1.2s.", nil
		e.AddSubject(rules.Figure{Title: "p99 latency", Value: 1.2, Limit: new(0.5), Unit: "seconds"})
	})
	l.expectTextsInOrder(t, l.watchPath(), "p99 latency is about 1.2s.", "Deployed by eve at", "limit 500ms")
	if page := l.fetchHTML(l.watchPath(), "ben"); strings.Contains(page, "limit is 1%") {
		t.Error(page)
	}
}

func TestAnAllClearIsNoPage(t *testing.T) {
	l := newFixture().addService("checkout", askOnCall)
	l.deploy("2.4.1")
	l.apply(watcher.LaneInput{NotificationDelivery: &watcher.NotificationDelivery{
		Channel: "pager", Audience: actions.AudiencePage, NotifiedEntrySeq: l.OpenWatch.Seq, Receipt: "1",
	}})
	l.expectTextsInOrder(t, l.watchPath(), "deployed 2.4.1", "An all-clear went to pager.")
}
