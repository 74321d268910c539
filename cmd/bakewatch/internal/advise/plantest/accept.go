package plantest

import (
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/earlypass"
)

// parseAcceptance reads "ana accept rule=latency route=/pay up_to=400ms refused". All after the answer is optional.
func parseAcceptance(p *scriptParser, args []string) (stepFunc, error) {
	person, err := unquoteWord(args[0])
	if err != nil {
		return nil, err
	}
	vote, expectsRefusal := authority.Vote{Person: person, Choice: authority.VoteChoice(args[1])}, false
	if vote.Choice == earlypass.Choice {
		vote.Reason = "a test"
	}
	fields := map[string]*string{"rule": &vote.Terms.Rule, "route": &vote.Terms.Route, "up_to": &vote.Terms.UpTo, "version": &vote.Terms.Version}
	for _, arg := range args[2:] {
		if arg == "refused" {
			expectsRefusal, p.currentTest.hasExpectation = true, true
			continue
		}
		key, value, _ := strings.Cut(arg, "=")
		if fields[key] == nil || value == "" {
			return nil, fmt.Errorf("%.40q is unknown; write rule=, route=, up_to=, version= or refused", arg)
		}
		*fields[key], err = unquoteWord(value)
		if err != nil {
			return nil, err
		}
	}
	return func(r *testRun) error {
		return checkRefusal(r.simulation.Accept(r.ctx, r.currentLane, vote), expectsRefusal)
	}, vote.Terms.Check()
}

func checkRefusal(refusal error, isExpected bool) error {
	switch {
	case refusal != nil && !isExpected:
		return unmetExpectationError("the answer is refused: " + refusal.Error())
	case refusal == nil && isExpected:
		return unmetExpectationError("the answer counts")
	}
	return nil
}
