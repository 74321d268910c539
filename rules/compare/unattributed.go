package compare

import (
	"cmp"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const (
	// minUnattributed are more than a few connections that end with their pods.
	minUnattributed = 10
	// unattributedFactor is how many times the usual share they must be, and minAskedShare how many of all requests for a question.
	unattributedFactor, minAskedShare = 2, 0.01
)

// unattributed follows the requests that fail at their callers without a version. They can't convict the new version, but if
// they begin with it, they don't let it pass.
type unattributed struct {
	usual, recent eprocess.Counts
	window        counting.Window
	since, last   time.Time // of more than usual
}

func countUnattributed(step *picture.Step) eprocess.Counts {
	return eprocess.Counts{Bad: step.Unattributed, Total: step.Whole.Answers.All + step.Unattributed}
}

func (u *unattributed) learn(past *picture.Past) {
	for _, step := range past.UpToBefore(30 * time.Minute) {
		if step.Mark.IsHealthy() {
			u.usual = u.usual.Plus(countUnattributed(step))
		}
	}
}

func (u *unattributed) add(c *Config, step *picture.Step) {
	if c.measure() != picture.Errors || !step.At.After(u.last) || step.Unattributed == 0 && u.last.IsZero() { // most services have none, and need no window
		return
	}
	now := countUnattributed(step)
	row := []float64{now.Bad, now.Total}
	u.window.Add(step.At, c.Settings.Window, row...)
	u.recent = eprocess.Counts{}
	u.window.ForEachRow(row, func() { u.recent = u.recent.Plus(eprocess.Counts{Bad: row[0], Total: row[1]}) })
	if now.Bad > 0 {
		u.last = step.At
	}
	if u.recent.Bad >= minUnattributed+unattributedFactor*u.usual.BadShare()*u.recent.Total {
		u.since = cmp.Or(u.since, step.At)
	} else {
		u.since = time.Time{}
	}
}

// addTo asks once they have outlasted the warm-up, unless the version's own errors speak already.
func (u *unattributed) addTo(c *Config, result *rules.Evaluation) {
	if u.since.IsZero() || result.Verdict == rules.VerdictBlind {
		return
	}
	symptom := fmt.Sprintf("%s of requests fail in the callers' proxies%s, which name no version. Before the deployment: %s.",
		c.formatLevel(u.recent.BadShare()), c.formatCounts(u.recent.Bad, u.recent.Total), c.formatLevel(u.usual.BadShare()))
	result.IsProvenHealthy, result.BakeEndVerdictIfInconclusive = false, rules.VerdictInconclusive
	if result.Verdict == rules.VerdictBreached || result.SequentialTest != nil && result.SequentialTest.EValue >= c.requiredEValue() {
		result.Reason += " " + symptom
		return
	}
	result.Verdict, result.Sign = rules.VerdictInconclusive, rules.SignDoubt
	result.Reason = symptom + " Of this version: " + result.Reason
	hasLasted := u.last.Sub(u.since) >= max(c.Settings.Patience(), time.Duration(c.Settings.WarmUpDuration))
	if hasLasted && u.recent.BadShare() >= minAskedShare {
		result.Verdict, result.Sign = rules.VerdictBreached, ""
		result.LimitPower(rules.PowerAsk, "The failed requests may have gone to another version.")
	}
}
