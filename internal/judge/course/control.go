package course

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

const (
	// controlStartMinutes are what any process may need for its connections and caches.
	controlStartMinutes = 2
	// SameTroubleMinutes without it end some trouble. What comes then needs a control of its own.
	SameTroubleMinutes = 5
	// meanRequests have a few slow ones even if a mean is raised by only one request in twenty.
	meanRequests = 100
)

// Control is what an instance of the target, which Bakewatch has started, shows about a claim's trouble.
type Control struct {
	Run    control.Run
	Result control.Result // empty: nothing, and the rest is zero too
	// Level is the control's, and New the version's in the same minutes.
	Level, New picture.Level
	Measure    picture.Measure
	Edge       float64
	// IsErrorRate says that the claim, and so Level, is about the errors of all requests.
	IsErrorRate bool
	// MayBeCold says that it suffers, but hasn't had the time of a usual start yet.
	MayBeCold bool
	// IsOutdated says that the trouble has changed since. That leaves a doubt until the next control answers.
	IsOutdated bool
}

// ForTroubleSince returns what it says about another claim. It hasn't seen what began after its end.
func (c Control) ForTroubleSince(onset time.Time) Control {
	c.IsOutdated = c.IsOutdated || c.Run.HasEnded() && onset.After(c.Run.EndedAt)
	return c
}

// describeControl takes the latest one that shows anything. One that is fine counts like any old instance.
func (v *view) describeControl(c *Account, earlier []episode) {
	for _, run := range slices.Backward(c.Release.Controls) {
		c.Control = v.recall(c, run, earlier)
		if c.Control.Result == control.Fine {
			c.Old = Old{Name: run.Version, Level: c.Control.Level, New: c.Control.New}
		}
		if c.Control.Result != "" {
			return
		}
	}
}

// recall returns what a control has shown, if that still says something about the present trouble.
func (v *view) recall(c *Account, run control.Run, earlier []episode) Control {
	served := v.controls[run.Key].counted(run).served(ofOld)
	if len(served) == 0 || !served.end().After(v.firstOnset(c.Course, earlier)) {
		return Control{}
	}
	met := v.withoutPauses(served[1:], earlier) // the version's first step began before the control did
	shown := v.compareWithControl(c, met)
	shown.Run = run
	shown.IsErrorRate = c.Measure == picture.Errors && !v.isPart
	age := served.span()
	if shown.Result == control.Worse { // any start does worse than trouble that is ending
		age = met.end().Sub(served[0].from)
	}
	shown.MayBeCold = shown.Result.NeedsPeople() && age < v.usualStart(c)+v.minute
	hasWorsened := shown.New.Mean() < c.Scale().At(Alike)
	hasEased := shown.hasEasedTo(c.Now, c.Usual)
	hasReturnedOnce := !served.end().After(c.Since) && c.Course.Returns == 1 // more often makes it one trouble that comes and goes
	shown.IsOutdated = run.HasEnded() && (hasWorsened || hasEased || hasReturnedOnce || shown.MayBeCold)
	mayBeRenewed := c.Release.Controls.IsRunning() || c.Release.Controls.AllowAnother()
	leavesDoubt := shown.Result.NeedsPeople() && (mayBeRenewed || !hasWorsened && !shown.MayBeCold)
	if shown.Result == "" || shown.IsOutdated && !leavesDoubt {
		return Control{}
	}
	return shown
}

// hasEasedTo reports whether most of the trouble that it has answered for may be gone. If it had only a part, the rest may be
// the version's own, and stay.
func (c Control) hasEasedTo(now picture.Level, usual float64) bool {
	answered := c.New.Mean()
	if c.Result == control.AsBad {
		answered = min(answered, c.Level.Mean())
	}
	rest := c.New.Mean() - answered
	return now.Mean()-rest < Scale{Usual: usual, Trouble: answered}.At(Alike)
}

// withoutPauses leaves out the steps in which the trouble was over, because they would thin both figures out.
func (v *view) withoutPauses(ps periods, earlier []episode) periods {
	var pauses []periods
	if v.hasEnded() {
		pauses = append(pauses, v.periods[v.end:])
	}
	next := v.episode
	for _, e := range earlier {
		pauses = append(pauses, v.periods[e.end:next.begin])
		next = e
	}
	return slices.DeleteFunc(slices.Clone(ps), func(p *period) bool {
		return slices.ContainsFunc(pauses, func(pause periods) bool {
			return len(pause) > 0 && p.to.After(pause[0].from) && !p.to.After(pause.end())
		})
	})
}

// firstOnset returns when the trouble began, across short pauses, and across any if it keeps coming back.
func (v *view) firstOnset(c Course, earlier []episode) time.Time {
	begin := v.begin
	for i, e := range earlier {
		isPattern := c.Returns > 1 && i < c.Returns
		if !isPattern && v.periods[e.end:begin].span() >= SameTroubleMinutes*v.minute {
			break
		}
		begin = e.begin
	}
	return v.periods[begin].from
}

// StartsQuickly reports whether no start is known to have had the claim's trouble for longer than any process may.
func (c *Account) StartsQuickly() bool {
	return max(c.WarmUp.Usual, c.Course.FirstStart) <= controlStartMinutes*c.Release.Minute
}

// usualStart goes by the version's own start too, unless its trouble hides that.
func (v *view) usualStart(c *Account) time.Duration {
	known := max(controlStartMinutes*v.minute, c.WarmUp.Usual, c.Course.FirstStart)
	if c.Course.BeganAtOnce {
		return max(known, c.WarmUp.Allowed)
	}
	return known
}

// compareWithControl takes as few of the last minutes as tell.
func (v *view) compareWithControl(c *Account, served periods) Control {
	for span := v.minute; ; span *= 2 {
		last := served.last(span)
		shown := v.compareDuring(c, last)
		if shown.Result != "" || len(last) == len(served) {
			return shown
		}
	}
}

func (v *view) compareDuring(c *Account, ps periods) Control {
	shown := Control{Measure: c.Measure, Edge: c.Edge, Level: v.measure(ps.sum(v.old)), New: v.measure(ps.sum(v.claimed))}
	failing := Control{Result: control.Worse, Measure: picture.Errors, Level: failures(ps.sum(ofOld)), New: failures(ps.sum(ofVersion))}
	beside := Account{Claim: c.Claim, Release: c.Release, Course: c.Course, Old: Old{Level: shown.Level, New: shown.New}}
	scale := c.ScaleOf(shown.New)
	switch {
	case !scale.Suffers(shown.New), !(Series{Measure: v.kind, Usual: v.usual}).isClear(shown.New):
	case failing.Level.Mean() >= TroubledShare/2 && failing.isFarWorse(0): // to fail is quick, and may spare the claim's route
		return failing
	case shown.isFarWorse(v.usual):
		shown.Result = control.Worse
	case scale.Suffers(shown.Level):
		shown.Result = control.AsBad
	case beside.AreOldFine() && v.wasExposed(ps, scale):
		shown.Result = control.Fine
	}
	return shown
}

// isFarWorse turns the comparison around: the control's level is clearly beyond what the version's would give.
func (c Control) isFarWorse(usual float64) bool {
	alike := usual + (c.New.Mean()-usual)/Alike
	return Scale{Measure: c.Measure, Usual: alike, Trouble: c.Level.Mean()}.Suffers(c.Level)
}

// wasExposed reports whether an outage would have shown in a control: it had users on the troubled routes, while the
// trouble went on. At an outage's beginning or end, only their scrapes may differ.
func (v *view) wasExposed(ps periods, trouble Scale) bool {
	if ps.span() < v.minute || !v.hasUsers(ps) {
		return false
	}
	if v.kind == picture.MeanDuration && ps.sum(v.old).requests() < meanRequests {
		return false
	}
	for _, half := range []periods{ps.first(ps.span() / 2), ps.last(ps.span() / 2)} {
		if l := v.measure(half.sum(v.claimed)); l.Count > 0 && l.Mean() < trouble.At(Alike) {
			return false
		}
	}
	expected := v.atMixOfControl(ps)
	return v.isPart || expected.Count == 0 || expected.Mean() >= trouble.At(Alike)
}

// atMixOfControl returns what the version would have made of the control's requests. It is zero if the routes are unknown.
func (v *view) atMixOfControl(ps periods) (expected picture.Level) {
	var cells []cell[route]
	for _, p := range ps {
		cells = joinCells(cells, p.routes)
	}
	levels := map[route]picture.Level{}
	for _, c := range cells {
		levels[c.key] = v.measure(c.tally)
	}
	for _, c := range cells {
		if c.key.isOld {
			count := levels[c.key].Count
			expected = expected.Plus(picture.Level{Sum: count * levels[route{name: c.key.name}].Mean(), Count: count})
		}
	}
	return expected
}
