package plantest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const expectationExamples = `expect verdict RULE breached, expect ruling ask, expect outcome passed, expect control fine, expect rollback VERSION, expect message "TEXT", or one of the last three after expect no`

// unmetExpectationError says what was there instead. Every other error of a step is a mistake in the script.
type unmetExpectationError string

func (e unmetExpectationError) Error() string { return string(e) }

// outcomeOpen is the outcome of a watch that hasn't ended.
const outcomeOpen watcher.WatchOutcome = "open"

func parseExpectCommand(p *scriptParser, args []string) (stepFunc, error) {
	p.currentTest.hasExpectation = true
	check, err := parseExpectation(args)
	return func(r *testRun) error {
		if r.watchesByLane[r.currentLane] == nil {
			return errors.New("there is no watch; first announce a version that isn't live")
		}
		return check(r)
	}, err
}

func parseExpectation(args []string) (stepFunc, error) {
	hasForm := func(length int, words ...string) bool {
		return len(args) == length && slices.Equal(args[:len(words)], words)
	}
	switch {
	case hasForm(3, "verdict"):
		rule, err := unquoteWord(args[1])
		return func(r *testRun) error { return r.checkVerdict(rule, args[2]) }, cmp.Or(err, checkWordIsOneOf(args[2], rules.VerdictHealthy.ValidValues()))
	case hasForm(2, "ruling"):
		return func(r *testRun) error { return compareWords("ruling", r.currentWatch().ruling.Power.String(), args[1]) },
			checkWordIsOneOf(args[1], append([]string{rules.PowerNone.String()}, rules.PowerNone.ValidValues()...))
	case hasForm(2, "outcome"):
		return func(r *testRun) error { return r.checkOutcome(watcher.WatchOutcome(args[1])) },
			checkWordIsOneOf(args[1], append(watcher.AllWatchOutcomes(), outcomeOpen))
	case hasForm(2, "rollback"):
		version, err := unquoteWord(args[1])
		return func(r *testRun) error { return r.checkRollbackTarget(version) }, err
	case hasForm(2, "control"):
		return func(r *testRun) error { return r.checkControl(control.Result(args[1])) }, checkWordIsOneOf(args[1], controlStates)
	case hasForm(2, "no", "control"):
		return func(r *testRun) error { return r.checkControl("") }, nil
	case hasForm(2, "pages"):
		return parsePagesExpectation(args[1])
	case hasForm(2, "no", "rollback"):
		return (*testRun).checkNoRollback, nil
	case len(args) > 1 && args[0] == "message":
		return parseMessageExpectation(args[1:], true)
	case len(args) > 1 && args[0] == "no" && args[1] == "message":
		return parseMessageExpectation(args[2:], false)
	}
	return nil, errWrongArguments
}

func compareWords(subject, got, want string) error {
	if got != want {
		return unmetExpectationError(fmt.Sprintf("the %s is %s", subject, got))
	}
	return nil
}

func (r *testRun) checkVerdict(rule, want string) error {
	var names []string
	for _, spec := range r.currentWatch().plan.Rules {
		names = append(names, spec.Name)
	}
	plan := r.currentWatch().plan
	rule = phrase.ResolveRule(&plan, rule)
	if err := checkWordIsOneOf(rule, names); err != nil {
		return fmt.Errorf("rule %w", err)
	}
	for _, e := range r.latestEvaluations(r.currentLane) {
		if e.RuleName == rule {
			return compareWords("verdict", e.Verdict.String(), want)
		}
	}
	return unmetExpectationError("the rule hasn't been evaluated yet; advance first")
}

func (r *testRun) checkOutcome(want watcher.WatchOutcome) error {
	if want == watcher.OutcomeRolledBack {
		r.acceptRollback()
		// How long the recovery is checked depends on series that many tests leave out. The outcome doesn't.
		if w := r.simulation.Lane(r.currentLane).OpenWatch; w != nil && w.RollbackResult != nil && r.currentWatch().rollbackTarget != "" {
			return nil
		}
	}
	return compareWords("outcome", string(r.currentWatch().outcome), string(want))
}

// acceptRollback records that the test expects the rollback of the current watch.
func (r *testRun) acceptRollback() {
	r.rollbacks = slices.DeleteFunc(r.rollbacks, func(b recordedRollback) bool { return b.watch == r.currentWatch() })
}

// checkNoRollback also fails for a rollback that a later announce would hide.
func (r *testRun) checkNoRollback() error {
	for _, b := range r.rollbacks {
		if b.watch != r.currentWatch() && (b.lane == r.currentLane || b.announcementCount < r.announcementCount) {
			return unmetExpectationError(fmt.Sprintf("there was a rollback to %s earlier, of %s %s; if that is right, expect it before the next announce", b.watch.rollbackTarget, b.lane, b.watch.version))
		}
	}
	isUnexpected := slices.ContainsFunc(r.rollbacks, func(b recordedRollback) bool { return b.watch == r.currentWatch() })
	if !isUnexpected && len(r.simulation.Lane(r.currentLane).Ledger.Queue.Events) > 0 { // the test has gone on to a version that waits
		return nil
	}
	return r.checkRollbackTarget("")
}

func (r *testRun) checkRollbackTarget(want string) error {
	switch got := r.currentWatch().rollbackTarget; got {
	case want:
		r.acceptRollback()
		return nil
	case "":
		return unmetExpectationError("there was no rollback")
	default:
		return unmetExpectationError("there was a rollback to " + got)
	}
}
