package plantest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/pastcache"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// defaultStart is noon on an ordinary Monday.
var defaultStart = time.Date(2026, time.January, 12, 12, 0, 0, 0, time.UTC)

// testRun is the state of a running test.
type testRun struct {
	testedConfig
	ctx         context.Context //nolint:containedctx // a run is one call
	start       time.Time
	simulation  *simulation.Simulation
	past        *pastcache.Cache
	samples     sampleStore
	controlLoad loadBlock

	announcementCount int
	currentLane       rules.LaneID  // of the latest announce
	messages          []sentMessage // since the latest announce
	watchesByLane     map[rules.LaneID]*recordedWatch
	// rollbacks are those that no expect has named yet, oldest first.
	rollbacks []recordedRollback
}

// recordedWatch is what the journal says about a lane's latest watch, even after it has ended.
type recordedWatch struct {
	version        string
	plan           rules.Plan
	evaluations    []rules.Evaluation
	ruling         authority.Ruling
	rollbackTarget string
	control        control.Run // the last
	outcome        watcher.WatchOutcome
}

type recordedRollback struct {
	lane              rules.LaneID
	watch             *recordedWatch
	announcementCount int // when it began
}

type sentMessage struct {
	actions.Message
	channel string
}

// text is what people read.
func (m sentMessage) text() string {
	return strings.Join(slices.Concat([]string{m.Title}, m.lines()), "\n")
}

func (m sentMessage) lines() []string {
	if m.Question == nil {
		return m.Lines
	}
	return slices.Concat(m.Lines, m.Question.Notes)
}

// runTest stops at the first step that fails, because later ones build on it.
func runTest(ctx context.Context, config testedConfig, script *Script, test *Test) (Status, []string) {
	r := &testRun{testedConfig: config, ctx: ctx, start: cmp.Or(test.start, script.setup.start, defaultStart), watchesByLane: map[rules.LaneID]*recordedWatch{}}
	archive := embedded.NewArchive(&r.samples)
	defer archive.Close() //nolint:errcheck // it has no files
	if err := r.startSimulation(archive, test, test.looksLater || script.setup.looksLater); err != nil {
		return StatusError, []string{fmt.Sprintf("%s:%d: %v", script.Path, test.Line, err)}
	}
	for _, s := range slices.Concat(script.setup.steps, test.steps) {
		if err := s.run(r); err != nil {
			headline := fmt.Sprintf("%s:%d: %s: %v", script.Path, s.line, s.text, err)
			if !errors.As(err, new(unmetExpectationError)) {
				return StatusError, []string{headline}
			}
			return StatusFailed, append([]string{headline}, r.describeState(strings.Contains(s.text, "message"))...)
		}
	}
	return StatusPassed, nil
}

func (r *testRun) startSimulation(archive *embedded.Archive, test *Test, looksLater bool) error {
	sampler, err := newArchiveSampler(r.ctx, archive, r.plans)
	if err != nil {
		return err
	}
	r.past = sampler.past
	r.simulation, err = simulation.New(r.ctx, simulation.Config{
		Start: r.start, Plans: r.plans, Sampler: sampler, BuildRules: r.buildRules, OverallBudget: r.overallBudget, LogChannels: r.logChannels,
		LooksLater: looksLater, FollowsUp: true, StartControl: r.startControl, ChatFilters: r.chatFilters,
		OnEntry: func(entries []watcher.Entry) { r.recordEntry(entries[len(entries)-1]) },
		OnMessage: func(channel string, m actions.Message) {
			if r.onMessage != nil {
				r.onMessage(test, m)
			}
			if (rules.LaneID{Environment: m.Environment, Service: m.Service, FeatureFlag: m.Flag}) == r.currentLane {
				r.messages = append(r.messages, sentMessage{Message: m, channel: channel})
			}
		},
	})
	return err
}

func (r *testRun) recordEntry(e watcher.Entry) {
	if r.onEntry != nil {
		r.onEntry(e)
	}
	if e.Kind == watcher.EntryWatchOpened { // its evaluations and outcome are those of the watch before
		r.watchesByLane[e.Lane] = &recordedWatch{version: e.Deployment.Version, plan: *e.Plan, outcome: outcomeOpen}
		return
	}
	w := r.watchesByLane[e.Lane]
	if w == nil {
		return
	}
	if len(e.Evaluations) > 0 && w.rollbackTarget == "" {
		w.evaluations = e.Evaluations
	}
	if e.Control != nil {
		r.followControl(e)
	}
	if e.Ruling != nil {
		w.ruling = *e.Ruling
	}
	if e.NoteTopic == watcher.NoteTopicAccepted && e.Acceptance.Rule == w.ruling.DecidingRuleName {
		w.ruling = authority.Ruling{}
	}
	if e.RollbackIntent != nil && !e.RollbackIntent.RunsFallbackInsteadOfRollback {
		w.evaluations, w.rollbackTarget = r.latestEvaluations(e.Lane), e.RollbackIntent.Subject.TargetVersion
		r.rollbacks = append(r.rollbacks, recordedRollback{e.Lane, w, r.announcementCount})
	}
	w.outcome = cmp.Or(e.Outcome, w.outcome)
}

func (r *testRun) currentWatch() *recordedWatch { return r.watchesByLane[r.currentLane] }

// latestEvaluations are about the watched version. From a rollback on, the loop evaluates the target instead.
func (r *testRun) latestEvaluations(lane rules.LaneID) []rules.Evaluation {
	w := r.watchesByLane[lane]
	if current := r.simulation.Evaluations(lane); len(current) > 0 && w.outcome == outcomeOpen && w.rollbackTarget == "" {
		return current
	}
	return w.evaluations
}
