package threshold

import "github.com/bakewatch/bakewatch/rules"

// A torn scrape reads a histogram while it changes, so a bucket and the total disagree by a few events. The next scrape
// makes up for that, but a window may have only one of the two: at its start, at its end, and around a late scrape.
const (
	unmatchedTearsPerWindow = 3
	maxMiscountedEvents     = 10 // more are no noise
)

// doubtBreachIfMiscounted postpones a breach that torn scrapes can explain. Miscounted events leave the window, and
// real ones go on. A histogram that was never seen torn counts as exact.
func (e *evidence) doubtBreachIfMiscounted(evaluation *rules.Evaluation) {
	miscounted := min(unmatchedTearsPerWindow*e.largestTear, maxMiscountedEvents)
	if miscounted == 0 || evaluation.Verdict != rules.VerdictBreached || e.Limits.isAboveMax((evaluation.BadEvents-miscounted)/evaluation.TotalEvents) {
		return
	}
	evaluation.Verdict, evaluation.Sign = rules.VerdictInconclusive, rules.SignDoubt
	evaluation.Reason += " That may be a miscount, because some scrapes read the histogram while it changes."
}
