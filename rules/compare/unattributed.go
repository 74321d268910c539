package compare

import (
	"cmp"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const (
	// unattributedFactor is how many times the usual share they must be, and minAskedShare how many of all requests for a question.
	unattributedFactor, minAskedShare = 2, 0.01
	// maxTrickle is how many of one evaluation count beyond the window, so that a blip is forgotten.
	maxTrickle = 2
)

// unattributed follows the requests that fail at their callers without a version. They can't convict the new version, but if
// they begin with it, they don't let it pass.
type unattributed struct {
	usual, recent eprocess.Counts
	window        counting.Window
	// trickle is what has failed since the warm-up. A quiet service has too few requests in a window.
	trickle     eprocess.Counts
	at          time.Time
	since, last time.Time // of more than usual
}

func countUnattributed(step *picture.Step) eprocess.Counts {
	return eprocess.Counts{Bad: step.Unattributed, Total: step.Whole.Answers.All + step.Unattributed}
}

func (u *unattributed) learn(past *picture.Past) {
	for _, step := range past.HealthySteps() {
		u.usual = u.usual.Plus(countUnattributed(step))
	}
}

// add skips steps that lack the service's own requests, because all others would seem to fail.
func (u *unattributed) add(c *Config, step *picture.Step, deployedAt time.Time) {
	if c.measure() != picture.Errors || !step.At.After(u.at) || !step.Whole.Answers.HasSeries {
		return
	}
	u.at = step.At
	now := countUnattributed(step)
	if u.at.Sub(deployedAt) > time.Duration(c.Settings.WarmUpDuration) {
		u.trickle = u.trickle.Plus(eprocess.Counts{Bad: min(now.Bad, maxTrickle), Total: now.Total})
	}
	if u.excess(now) > 0 && (u.since.IsZero() || now.BadShare() >= minAskedShare) { // a stray one doesn't prolong a blip
		u.last = u.at
	}
	if u.last.IsZero() { // most services have none, and need no window
		return
	}
	u.addToRecent(now, c.Settings.Window)
	if u.excess(u.recent) >= course.MinRequests {
		u.since = cmp.Or(u.since, u.at)
	} else {
		u.since = time.Time{}
	}
}

func (u *unattributed) excess(c eprocess.Counts) float64 {
	return c.Bad - unattributedFactor*u.usual.BadShare()*c.Total
}

// addToRecent takes the window or, if that has too few, a trickle that goes on.
func (u *unattributed) addToRecent(now eprocess.Counts, window rules.Duration) {
	row := []float64{now.Bad, now.Total}
	u.window.Add(u.at, window, row...)
	u.recent = eprocess.Counts{}
	u.window.ForEachRow(row, func() { u.recent = u.recent.Plus(eprocess.Counts{Bad: row[0], Total: row[1]}) })
	goesOn := u.at.Sub(u.last) < 2*time.Duration(window)
	if u.excess(u.recent) < course.MinRequests && goesOn && u.trickle.BadShare() >= minAskedShare {
		u.recent = u.trickle
	}
}

// addTo asks once they have outlasted the warm-up, unless the version's own errors speak already.
func (u *unattributed) addTo(c *Config, result *guard.Finding) {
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
	lasted := u.last.Sub(u.since) // they may be of instances that started just then
	facts := guard.Symptom{Lasted: lasted, Patience: c.Settings.Patience(), Age: lasted, TimeToStart: time.Duration(c.Settings.WarmUpDuration)}
	if u.recent.BadShare() >= minAskedShare && !guard.IsOnHold(facts) {
		result.Verdict, result.Sign = rules.VerdictBreached, ""
		result.Note(guard.UnknownVersion, "The failed requests may have gone to another version.")
	}
}
