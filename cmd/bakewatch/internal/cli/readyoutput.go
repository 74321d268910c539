package cli

import (
	"fmt"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func (p *Program) printReadyAnswer(a watcher.ReadyAnswer) error {
	if a.NotRecordedReason != "" {
		fmt.Fprintf(p.stderr, "Warning: this answer isn't recorded, and no one is asked or told: %s\n", toPrintableLine(a.NotRecordedReason))
	}
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(a)
	}
	out := p.newTerminalPrinter()
	var blocking []rules.ReadyCondition
	for _, c := range a.Conditions {
		style, effect, text := describeConditionEffect(c)
		state := map[rules.ConditionState]string{rules.ConditionMet: "yes", rules.ConditionNotMet: "no"}[c.State]
		if state == "" {
			state = "can't tell"
		}
		out.printLine(style, "%-10s  %-10s  %-13s  %s", state, effect, c.Condition, text) // aligned in a pipeline's log too
		if c.Blocks {
			blocking = append(blocking, c.Condition)
		}
	}
	if hold := a.Hold.String(); hold != "" {
		out.printLine(yellowStyle, "%s", hold)
	}
	release := fmt.Sprintf("%s %s", a.Lane.Service, a.Version)
	if a.IsGoingBack {
		out.printLine(boldStyle, "Yes: %s is a rollback in %s, so nothing blocks it.", release, a.Lane.Environment)
		return nil
	}
	if a.IsReady {
		out.printLine(boldStyle, "Yes: %s is ready for %s.", release, a.Lane.Environment)
		return nil
	}
	out.printLine(boldStyle, "No: %s isn't ready for %s, because of %s.", release, a.Lane.Environment, rules.JoinAnd(blocking))
	if len(a.OverrideVotesByGroup) > 0 && a.CandidateSeq != 0 {
		out.printLine(noStyle, "%s can override this: bakewatch override %d --reason TEXT", rules.DescribeRequiredVotes(a.OverrideVotesByGroup), a.CandidateSeq)
	}
	return nil
}

func describeConditionEffect(c rules.ConditionResult) (style terminalStyle, effect, text string) {
	switch {
	case c.State == rules.ConditionMet:
		return noStyle, "", c.Text
	case c.IsOverridden:
		return yellowStyle, "overridden", c.Text
	case !c.Blocks:
		return yellowStyle, "warns", c.Text
	case c.PolicyName != "":
		return redStyle, "blocks", fmt.Sprintf("Policy %q: %s", c.PolicyName, c.Text)
	}
	return redStyle, "blocks", c.Text
}
