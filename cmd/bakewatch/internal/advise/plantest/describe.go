package plantest

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// describeState explains a failure: when it happened, what each rule says and why, and what limits the ruling.
func (r *testRun) describeState(withMessageTexts bool) (lines []string) {
	w, now := r.currentWatch(), r.simulation.Now()
	if w == nil {
		return []string{"No version was announced."}
	}
	lines = append(lines, fmt.Sprintf("After %s (%s), the outcome is %s and the ruling is %s.", rules.Duration(now.Sub(r.start)), now.Format(time.RFC3339), w.outcome, w.ruling.Power))
	evaluations := r.latestEvaluations(r.currentLane)
	for _, e := range evaluations {
		lines = append(lines, fmt.Sprintf("Rule %q is %s: %s", phrase.RuleAmong(evaluations, e.RuleName), e.Verdict, e.Reason))
		for _, line := range messages.ListReasoning(e.Reasoning) {
			lines = append(lines, "  "+line.String())
		}
		if e.GraveHarm != nil {
			lines = append(lines, "  Major outage: "+e.GraveHarm.Text)
		}
	}
	for _, limit := range w.ruling.PowerLimits {
		lines = append(lines, fmt.Sprintf("At most %s: %s", limit.MaxPower, limit.Reason))
	}
	for _, m := range r.messages {
		lines = append(lines, fmt.Sprintf("Message to %s after %s: %s", m.channel, rules.Duration(m.At.Sub(r.start)), m.Title))
		if withMessageTexts {
			for _, line := range m.lines() {
				lines = append(lines, "  "+line)
			}
		}
	}
	if !r.hasDaemonConfig {
		lines = append(lines, "There is no bakewatch.toml, so groups have no people and no policy applies. Name it with --config.")
	}
	return lines
}
