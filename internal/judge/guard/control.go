package guard

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// controlSuffers finds trouble that a rollback would keep, by an old instance that Bakewatch has started.
func controlSuffers(c *Case) *Limit {
	if !c.isHeldByControl() || c.Control.MayBeCold {
		return nil
	}
	if !c.Course.EndedAt.IsZero() {
		return limit(Ask, "Earlier: %s", DescribeControl(c.Control, c.Counter))
	}
	if c.Control.IsOutdated { // its figures don't fit the present trouble
		return limit(Ask, "Earlier, the control was in trouble too.")
	}
	if beganBefore(c) != nil {
		return limit(Ask, "%s", DescribeControl(c.Control, c.Counter))
	}
	return limit(Ask, "%s The release may have broken something shared.", DescribeControl(c.Control, c.Counter))
}

func (c *Case) isHeldByControl() bool {
	return c.Control.Result.DoubtsTarget() || c.Control.Result == control.AsBad && !c.mayHaveBrokenBoth()
}

// controlMayBeCold waits until that instance has had its usual start.
func controlMayBeCold(c *Case) *Limit {
	if !c.isHeldByControl() || !c.Control.MayBeCold {
		return nil
	}
	l := limit(Ask, "%s The control may still be warming up.", DescribeControl(c.Control, c.Counter))
	if c.Release.Controls.IsRunning() { // no time can be promised: if this goes on, no rollback comes
		return l
	}
	return l.until(c.Control.Run.StartedAt.Add(control.TimeToAnswer)) // it was interrupted, and the next one may never start
}

// DescribeControl returns sentences with both figures.
func DescribeControl(c course.Control, of picture.OwnCounter) string {
	verdict := map[control.Result]string{control.Fine: "is fine", control.AsBad: "has the trouble too", control.Worse: "does worse"}[c.Result]
	return fmt.Sprintf("The control, one instance of %s, %s: %s. The new version in the same minutes: %s.",
		c.Run.Version, verdict, describeLevel(c.Measure, of, c.Edge, c.Level), formatMean(c.Measure, c.New.Mean()))
}

// openToControl are the doubts that a control can end. After any other, it would change nothing.
var openToControl = []topic{aboutLate, aboutDependency, aboutOtherServices, aboutLoad, aboutUndecided, aboutControl}

// mayBeScanner is open to it too, unlike the rest of its topic: users who retry look the same.
const mayBeScanner Name = "extra requests"

// CouldControlSettle reports whether it is worth starting one.
func (r Result) CouldControlSettle() bool {
	c := r.of
	lasted := c.At.Sub(c.Since)
	isUsualStart := c.CameWithVersion() && lasted < c.WarmUp.Usual
	isAnswered := c.AreOldFine() || c.Control.Result != "" && !c.Control.IsOutdated
	isOpen := all(r.Limits, func(l Limit) bool {
		return slices.Contains(openToControl, l.topic) || l.guard == mayBeScanner
	})
	return r.IsWorthControl() && isOpen && lasted >= c.minutes(firstSignMinutes) && !isUsualStart && !isAnswered
}

// IsWorthControl reports whether users have trouble, or had it a moment ago.
func (r Result) IsWorthControl() bool {
	c := r.of
	pause := c.minutes(likeOnsetMinutes)
	if c.Course.Returns > 0 { // it may come again, and be over before another control has started
		pause = c.minutes(course.SameTroubleMinutes)
	}
	isOver := !c.Course.EndedAt.IsZero() && c.At.Sub(c.Course.EndedAt) >= pause
	isHarmless := slices.ContainsFunc(r.Limits, func(l Limit) bool { return l.Reach == Remark })
	return c.Course.IsClear && !isOver && !isHarmless
}
