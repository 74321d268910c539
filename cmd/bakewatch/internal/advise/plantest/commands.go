package plantest

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/watcher"
)

// errWrongArguments is replaced by the command's example.
var errWrongArguments = errors.New("wrong arguments")

var commandsByName = map[string]struct {
	example string
	// parse returns nil for a command that only describes the script.
	parse func(p *scriptParser, args []string) (stepFunc, error)
}{
	"plan":        {"plan checkout.toml", parsePlanCommand},
	"test":        {"test a good version passes", parseTestCommand},
	"start":       {"start 2026-01-05T23:00:00+01:00", parseStartCommand},
	"load":        {"load 15s, load 15s from -1d, or load 15s as control", parseLoadCommand},
	"passed":      {"passed 1.0.0", parsePassedCommand},
	"announce":    {"announce 1.1.0 by=ana", parseAnnounceCommand},
	"evidence":    {"evidence 1.1.0 failed name=smoke", parseEvidenceCommand},
	"later-looks": {"later-looks", parseLaterLooksCommand},
	"advance":     {"advance 10m", parseAdvanceCommand},
	"answer":      {"answer ana roll-back, or answer ana keep refused", parseAnswerCommand},
	"expect":      {expectationExamples, parseExpectCommand},
}

func parsePlanCommand(p *scriptParser, args []string) (stepFunc, error) {
	if len(args) != 1 {
		return nil, errWrongArguments
	}
	if len(p.script.Tests) > 0 {
		return nil, errors.New("all tests of a file have the same plans; move it above the first test")
	}
	path, err := unquoteWord(args[0])
	p.script.planPaths = append(p.script.planPaths, path)
	return nil, err
}

func parseTestCommand(p *scriptParser, args []string) (stepFunc, error) {
	name := strings.Join(args, " ")
	p.currentTest = &Test{Name: name, Line: p.line}
	p.script.Tests = append(p.script.Tests, p.currentTest)
	if name == "" {
		return nil, errWrongArguments
	}
	if line := p.linesByTest[name]; line > 0 {
		return nil, fmt.Errorf("the test in line %d has the same name; choose another", line)
	}
	p.linesByTest[name] = p.line
	return nil, nil
}

func parseStartCommand(p *scriptParser, args []string) (stepFunc, error) {
	start, err := time.Parse(time.RFC3339, strings.Join(args, " "))
	switch {
	case err != nil:
		return nil, errWrongArguments
	case start.Year() < 2000 || start.Year() > 2100:
		return nil, errors.New("use a year from 2000 to 2100")
	case len(p.currentTest.steps) > 0 || !p.currentTest.start.IsZero():
		return nil, errors.New("move it to the top of the test or the file; to go on in time, use advance")
	}
	p.currentTest.start = start
	return nil, nil
}

func parseLaterLooksCommand(p *scriptParser, args []string) (stepFunc, error) {
	if len(args) > 0 {
		return nil, errWrongArguments
	}
	p.currentTest.looksLater = true
	return nil, nil
}

// maxDuration keeps a typo from running for hours.
const maxDuration = 31 * 24 * time.Hour

func parseDuration(word string) (time.Duration, error) {
	d, err := model.ParseDuration(word)
	if err != nil || d <= 0 || time.Duration(d) > maxDuration {
		return 0, fmt.Errorf("%.40q is not a duration up to 31d; write it like 15s, 10m or 1d", word)
	}
	return time.Duration(d), nil
}

func parseAdvanceCommand(_ *scriptParser, args []string) (stepFunc, error) {
	if len(args) != 1 {
		return nil, errWrongArguments
	}
	d, err := parseDuration(args[0])
	return func(r *testRun) error { return r.simulation.AdvanceTo(r.ctx, r.simulation.Now().Add(d)) }, err
}

func parseAnswerCommand(p *scriptParser, args []string) (stepFunc, error) {
	if len(args) >= 2 && authority.VoteChoice(args[1]).IsAboutFinding() {
		return parseAcceptance(p, args)
	}
	if len(args) >= 2 && authority.VoteChoice(args[1]) == earlypass.Choice {
		return parseAcceptance(p, args)
	}
	expectsRefusal := len(args) == 3 && args[2] == "refused"
	if len(args) != 2 && !expectsRefusal {
		return nil, errWrongArguments
	}
	p.currentTest.hasExpectation = p.currentTest.hasExpectation || expectsRefusal
	person, err := unquoteWord(args[0])
	if err != nil {
		return nil, err
	}
	return func(r *testRun) error {
		if !expectsRefusal && isExtraVote(r.simulation.Lane(r.currentLane).OpenWatch, person, authority.VoteChoice(args[1])) {
			return nil
		}
		// A missing question is no refusal: the test would pass without showing who may vote.
		err := r.simulation.Vote(r.ctx, r.currentLane, person, authority.VoteChoice(args[1]))
		if errors.Is(err, watcher.ErrNoOpenQuestion) {
			return unmetExpectationError("no question is open")
		}
		return checkRefusal(err, expectsRefusal)
	}, checkWordIsOneOf(args[1], authority.AllVoteChoices())
}

// isExtraVote lets a further voter agree to a rollback that votes have just decided. Tests that name no deployer may have one.
func isExtraVote(w *watcher.Watch, person string, choice authority.VoteChoice) bool {
	if w == nil || w.RollbackDecision == nil || w.RollbackDecision.DecisionMethod != watcher.DecidedByVotes || choice != authority.ChoiceRollBack {
		return false
	}
	asked := authority.Question{
		MatchedAuthority: w.Ruling.MatchedAuthority, EscalationLevel: len(w.Ruling.MatchedAuthority.Escalations),
		PeopleByGroup: w.Ruling.AskedPeopleByGroup, Votes: w.RollbackDecision.Votes,
	}
	return asked.CheckVote(authority.Vote{Person: person, Choice: choice}) == nil
}
