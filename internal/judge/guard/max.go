package guard

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// SignAboveMax marks a breach that has only stayed above a written limit, without proof.
const SignAboveMax rules.Sign = "above-max"

// alreadyExceeded is told apart from the rest of its topic, because it says nothing about a rule's other claims.
const alreadyExceeded Name = "already exceeded"

// MaxClaimant is a judge that follows a written limit by the value over its window.
type MaxClaimant interface {
	// BreachOfMax takes the rule's evaluation. It has none unless that value has stayed above the limit, or is above it by an estimate.
	BreachOfMax(last rules.Evaluation) (b Breach, exists bool)
}

// exceededBefore finds a limit that a rollback wouldn't restore. The other guards measure trouble from what is usual, which may be above it.
func exceededBefore(c *Case) *Limit {
	at := c.AtMax
	isAbove := at.IsClaimed && at.Target.Mean() > at.Share
	mayBeOwnRest := c.wasAsBadBefore() && c.hasOutlastedEarlierTrouble()
	if !isAbove || mayBeOwnRest {
		return nil
	}
	measure := picture.Errors
	if at.Edge > 0 {
		measure = picture.SlowRequests
	}
	const text = "The limit was already exceeded before the deployment, and this version %s. Then: %s."
	then := describeLevel(measure, c.Counter, at.Edge, at.Target)
	switch {
	case at.Rank == course.Better:
		return limit(Notify, text, "is better", then)
	case at.Rank == course.Even:
		return limit(Notify, text, "isn't clearly worse", then)
	case at.Rank == course.MayBeWorse && at.Now.Lasted < at.Window:
		return limit(Watch, text, "may be worse", then)
	case at.Rank == course.MayBeWorse:
		return limit(Ask, text, "may be worse", then)
	case at.Rank == course.LittleWorse, c.IsMild: // a slower host alone puts many more requests above a limit
		return limit(Ask, text, "is only a little worse", then)
	}
	return nil
}

// withinMax finds a regression that the plan allows.
func withinMax(c *Case) *Limit {
	if c.AtMax.Standing != course.Kept {
		return nil
	}
	return limit(Remark, "That is worse than before, but the last %s as a whole are within %s.", rules.Duration(c.AtMax.Window), describeMax(c.AtMax.Max))
}

// nearMax waits for a value that is above the limit only briefly, or by chance.
func nearMax(c *Case) *Limit {
	if c.AtMax.Standing != course.Unsure {
		return nil
	}
	return limit(Watch, "It isn't clear yet whether that exceeds %s over %s.", describeMax(c.AtMax.Max), rules.Duration(c.AtMax.Window))
}

// estimatedMax finds a quantile in the bucket that holds the limit. Its requests may all be faster than that.
func estimatedMax(c *Case) *Limit {
	at := c.AtMax
	switch {
	case at.Standing != course.Estimated:
		return nil
	case at.IsClaimed && at.Rank >= course.MayBeWorse:
		return limit(Remark, "That is an estimate, and it isn't clearly worse than before.")
	}
	return limit(Ask, "That it exceeds the limit is only an estimate, because no bucket of the histogram ends at %s.", FormatEdge(at.Edge))
}

func describeMax(m course.Max) string {
	level := formatMean(picture.Errors, m.Share)
	if m.Edge > 0 {
		level = FormatEdge(m.Edge)
	}
	return "your limit of " + level
}

// IsInherited reports whether trouble from before the deployment explains a breach.
func IsInherited(e rules.Evaluation) bool {
	return e.Attribution.Cause == rules.CauseAffectsAllVersions && aboutBefore.isIn(e.Reasoning)
}

// IsOnlyWithinMax reports whether nothing but the plan's limit lets a regression pass. The reasoning may be nil.
func IsOnlyWithinMax(why *rules.Reasoning) bool {
	isOther := func(t topic) bool { return t.isIn(why) }
	excuses := []topic{aboutUnfelt, aboutBefore, aboutOldInstances, aboutOrdinary, aboutFading, aboutEnded}
	return aboutWithinMax.isIn(why) && !HasOtherCause(why) && !slices.ContainsFunc(excuses, isOther)
}
