package dashboard

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

var rollBackOnSilence = watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)

func needTwoVotes(p *rules.Plan) { p.Authorities[0].RequiredVotesByGroup["oncall"] = 2 }

func withPower(power rules.Power) func(*rules.Plan) {
	return func(p *rules.Plan) { p.Authorities[0].Power = power }
}

func (l *testLane) loseMetrics() {
	l.measure(rules.VerdictBlind, 0, func(e *rules.Evaluation) { e.Reason, e.MeasuredValue = "Prometheus doesn't answer.", nil })
}

func (f *fixture) expectNoText(t *testing.T, path string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(f.fetchHTML(path, "ben"), text) {
			t.Errorf("%s says %q", path, text)
		}
	}
}

func TestNoRollbackIsPromisedAfterAVoteToKeep(t *testing.T) {
	l := newFixture().addService("checkout", rollBackOnSilence, needTwoVotes)
	l.breach()
	l.expectTextsInOrder(t, "/", "by 02:10, Bakewatch will roll back to 2.3.9.")
	l.apply(l.newVote("ana", authority.ChoiceKeepVersion))
	l.expectTextsInOrder(t, "/", "by 02:10, 2.4.0 stays live.")
	l.wait(10 * time.Minute)
	l.breach()
	l.expectTextsInOrder(t, "/", "ended without enough votes.")
}

func TestNoRollbackIsPromisedWithoutMetrics(t *testing.T) {
	for _, power := range []rules.Power{rules.PowerAsk, rules.PowerVeto} {
		l := newFixture().addService("checkout", rollBackOnSilence, withPower(power))
		l.breach()
		l.loseMetrics()
		l.expectTextsInOrder(t, "/", "fails 4.1%", "That was measured earlier. Now: Prometheus doesn't answer.", "roll back to 2.3.9 only if it sees the breach again.")
	}
}

func TestCountdownToAnAutomaticRollbackStopsWithoutMetrics(t *testing.T) {
	l := newFixture().addService("checkout", askOnCall, withPower(rules.PowerAuto))
	l.breach(func(e *rules.Evaluation) {
		e.MaxPower, e.AutoRollbackExpectedAt = rules.PowerAsk, l.now.Add(time.Minute)
	})
	l.expectTextsInOrder(t, "/", "1 min 00 s until the rollback")
	l.loseMetrics()
	l.expectTextsInOrder(t, "/", "10 min 00 s left to answer", "the approval request ends. If it sees the breach again, Bakewatch may roll back by itself.")
}

func TestKeptVersionIsShownAsKeptAndThenAsWell(t *testing.T) {
	l := newFixture().addService("checkout", askOnCall)
	l.breach()
	l.apply(l.newVote("ana", authority.ChoiceKeepVersion))
	l.expectTextsInOrder(t, "/", "Breached 2.4.0 was kept: ana voted to keep it")
	l.measure(rules.VerdictHealthy, 0.003)
	l.expectTextsInOrder(t, l.watchPath(), "checkout 2.4.0 is healthy again")
}

func TestVetoCountdownNeverAsksForAQuorum(t *testing.T) {
	l := newFixture().addService("checkout", askOnCall, needTwoVotes, withPower(rules.PowerVeto))
	l.breach()
	if page := l.fetchHTML("/", "stranger"); !strings.Contains(page, "One objection by oncall stops it.") {
		t.Error("the page doesn't say that one objection is enough")
	}
}

func TestRulesSayWhichVersionTheyMeasureAroundARollback(t *testing.T) {
	l := newFixture().addService("checkout")
	l.measure(rules.VerdictHealthy, 0.003)
	l.breach()
	l.evaluations = l.OpenWatch.ToView(l.ID).Evaluations // all that a restart leaves
	l.expectNoText(t, l.watchPath(), "Healthy so far")
	l.endRollback(actions.ResultDone)
	l.measure(rules.VerdictHealthy, 0.003)
	for _, path := range []string{"/", l.watchPath()} {
		l.expectTextsInOrder(t, path, "The rules now measure 2.3.9.")
	}
}

func TestFallbackIsNeverCalledARollback(t *testing.T) {
	l := newFixture().addService("checkout", askOnCall, func(p *rules.Plan) {
		p.Rollbacks[0].IsDeploymentReversible, p.Rollbacks[0].ExecutorNameIfRollbackImpossible = new(false), "maintenance"
	})
	l.breach()
	l.apply(l.newVote("ana", authority.ChoiceRollBack))
	for range 2 {
		for _, path := range []string{"/", l.watchPath(), "/services/checkout"} {
			l.expectNoText(t, path, "Rolling back", "The rollback is done", "now measure")
		}
		l.endRollback(actions.ResultDone)
	}
}

func TestQuestionNamesAllThatItDecidesInAnOutageEvenIfAskedAgain(t *testing.T) {
	f := newFixture()
	first, joined := f.addService("checkout", askOnCall), f.addService("search", askOnCall)
	for _, l := range f.lanes {
		l.breach(func(e *rules.Evaluation) {
			e.Attribution = rules.BreachAttribution{Cause: rules.CauseUnknown, SharedOutage: &rules.SharedOutage{}}
		})
	}
	joined.ID.FeatureFlag = "fuzzy"
	joined.OpenWatch.LinkedQuestion = &watcher.JoinedQuestionRef{WatchSeq: first.OpenWatch.Seq, QuestionSeq: first.question().QuestionSeq - 1}
	f.expectTextsInOrder(t, first.watchPath(), "An answer also counts for search fuzzy 2.4.0.")
}

func TestShortenedVersionsStayDifferent(t *testing.T) {
	w := newShownWatch(watcher.WatchView{Version: "ghcr.io/shop/new:1", RollbackTarget: "ghcr.io/shop/old:1"}, time.Time{})
	if w.Version == w.RollbackTarget {
		t.Errorf("both are shown as %s", w.Version)
	}
}
