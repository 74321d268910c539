package guard

import (
	"math"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// unfelt finds a slowdown that no one can notice, or only a few.
func unfelt(c *Case) *Limit {
	if !c.Measure.IsOfDurations() || c.Delay == nil {
		return nil
	}
	size := "up to " + formatMean(picture.MeanDuration, c.Delay.Seconds()) + " longer"
	if c.MeanDelay != nil {
		size = formatMean(picture.MeanDuration, c.MeanDelay.Seconds()) + " longer on average"
	}
	if *c.Delay < FeltDelay {
		return limit(Remark, "No user feels that: requests take %s.", size)
	}
	isThinTail := c.Measure == picture.SlowRequests && c.Now.Mean() <= min(thinTail, hostTailGrowth*c.Usual)
	isSlight := isThinTail || *c.Delay < plainDelay
	switch {
	case c.MeanDelay == nil:
	case isSlight && *c.MeanDelay < feltMeanDelay:
		return limit(Remark, "Few users can feel that: requests take %s.", size)
	case isThinTail && *c.MeanDelay < plainDelay:
		return limit(Ask, "Few users can feel that: requests take %s.", size)
	}
	return nil
}

// withinMargin finds a slowdown that the plan allows. Many more requests pass an edge if all take a little longer.
func withinMargin(c *Case) *Limit {
	if c.Slowdown == 0 || c.Slowdown >= c.LeastSlowdown {
		return nil
	}
	return limit(Remark, "Requests take about %.2g times as long, and worse_by allows %gx.", c.Slowdown, c.LeastSlowdown)
}

// mildSlowdown finds one that is less than the default of worse_by. It only asks, because a thin tail can hide in it.
func mildSlowdown(c *Case) *Limit {
	isOldFaster := c.AreOldFine() && c.Old.IsServing
	if !c.IsMild || isOldFaster || c.Control.Result == control.Fine {
		return nil
	}
	return limit(Ask, "Most requests take less than a quarter longer, and no faster old version is running to compare with.")
}

// onlyRetries finds attempts that are repeated, while about as many succeed as before. A release may have added those retries.
func onlyRetries(c *Case) *Limit {
	if !c.Counter.AreRetries {
		return nil
	}
	successesOf := func(f course.Flow, failing float64) course.Flow {
		return course.Flow{Requests: f.Requests*(1-failing) - f.Failed, Span: f.Span}
	}
	before, now := successesOf(c.Load.Before, c.Loss.UsualFinalFailures), successesOf(c.Load.Now, c.Loss.FinalFailures)
	lost := before.Rate() - now.Rate()
	isClear := now.Requests < course.EnoughRequests || roseClearly(now, before)
	if isClear && lost > course.TroubledShare*before.Rate() && c.Load.Now.FailureRate() >= nearlyAsMuch*lost {
		return nil
	}
	return limit(Ask, "A retry is no failure yet, and nothing shows that successes are lost.")
}

// extraRequests finds failures that come on top of as many good answers as ever, such as a scanner's. It compares the minutes
// around their onset, because the users' own requests drift afterwards.
func extraRequests(c *Case) *Limit {
	before, first := c.Load.Before, c.Load.AtOnset
	if !c.Measure.IsOfAnswers() || c.AreOldFine() || !roseClearly(before, first) {
		return nil
	}
	added := first.Rate() - before.Rate()
	failing := first.FailureRate() - before.FailureRate()
	if added < extraShare*failing || haveFailuresOutgrown(c.Load, added) || c.mayBeRetries(added, failing) {
		return nil
	}
	return limit(Ask, "The failures come on top of the successful responses, so they may be someone's extra requests: %s successful responses a second, and %s before.",
		quantity.FormatNumber(first.Rate()-first.FailureRate()), quantity.FormatNumber(before.Rate()-before.FailureRate()))
}

// haveFailuresOutgrown reports whether there are clearly more failures by now than extra requests, so that users have some too.
func haveFailuresOutgrown(l course.Load, addedAtOnset float64) bool {
	least := l.Now
	least.Failed -= outgrownDeviations * math.Sqrt(least.Failed)
	return max(addedAtOnset, l.Now.Rate()-l.Before.Rate()) < extraShare*(least.FailureRate()-l.Before.FailureRate())
}

// mayBeRetries is for users who repeat what a young version fails. From its first work on, only unknown routes rule that out.
// A little later, the added requests must be failures on known routes.
func (c *Case) mayBeRetries(added, failing float64) bool {
	if c.CameWithVersion() {
		return !c.Load.IsOffKnownRoutes
	}
	return !c.hadDoneWell() && c.Load.IsOnKnownRoutes && failing >= extraShare*added
}

func roseClearly(before, after course.Flow) bool {
	if before.Requests <= 0 || after.Requests <= 0 {
		return false
	}
	deviation := math.Sqrt(1/before.Requests + 1/after.Requests)
	return after.Rate() >= before.Rate()*max(clearRise, 1+clearDeviations*deviation)
}
