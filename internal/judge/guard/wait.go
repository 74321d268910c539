package guard

import (
	"math"
	"time"
)

// Wait keeps a test's breach at a question. The zero value allows a rollback now.
type Wait struct {
	// Steps is how many more bad ones end it. If they are more than a bake has, OnlyAskReason says why.
	Steps         int
	OnlyAskReason string
	// IsForWarmUp says that the warm-up must be over too.
	IsForWarmUp bool
	// IsOnHold says that there is no breach yet, and so no question either.
	IsOnHold bool
}

// WaitFor returns the longest wait that any guard asks for.
func WaitFor(r Run) (longest Wait) {
	for _, g := range guards {
		if g.wait == nil {
			continue
		}
		if w := g.wait(r); g.Name.Applies(w != Wait{}) {
			longest.Steps = max(longest.Steps, w.Steps)
			longest.OnlyAskReason = max(longest.OnlyAskReason, w.OnlyAskReason) // either will do, whatever the list's order
			longest.IsForWarmUp = longest.IsForWarmUp || w.IsForWarmUp
			longest.IsOnHold = longest.IsOnHold || w.IsOnHold
		}
	}
	return longest
}

// usualBlip holds back trouble of a kind that the service has often recovered from.
func usualBlip(r Run) Wait {
	isUsual := r.IsAsShortAsBlips || r.IsAsSmallAsBursts
	return Wait{IsOnHold: isUsual && !r.hasFailedTotally()}
}

// inWarmUp waits until the trouble has outlasted a cold start.
func inWarmUp(r Run) Wait {
	if !r.MayBeWarmUp {
		return Wait{}
	}
	return r.unlessTotalFailure(Wait{Steps: 1, IsForWarmUp: true})
}

// tooBrief lets trouble that nothing confirms last for some minutes, and then wants to see it go on.
func tooBrief(r Run) Wait {
	left := r.StepsToLast() - r.BadSteps
	if !r.GoesOn {
		left = max(1, left)
	}
	if !r.IsUnconfirmed || left <= 0 {
		return Wait{}
	}
	return r.unlessTotalFailure(Wait{Steps: left})
}

// StepsToLast is fewer for trouble from the start, because other causes rarely begin at the moment of a deployment.
func (r Run) StepsToLast() int {
	if r.IsFromStart {
		return r.StepsIn(lastingSeconds / 2)
	}
	return r.StepsIn(lastingSeconds)
}

// unlessTotalFailure replaces a wait by what is left of the minute that a total failure gets.
func (r Run) unlessTotalFailure(w Wait) Wait {
	if r.TotalFailureSteps == 0 {
		return w
	}
	return Wait{Steps: max(0, r.StepsIn(TotalFailureSeconds)-r.TotalFailureSteps)}
}

func (r Run) hasFailedTotally() bool { return r.TotalFailureSteps >= r.StepsIn(TotalFailureSeconds) }

// briefSlowdown waits for SlowBlocks after the warm-up. A clear slowdown may have had some of them in it.
func briefSlowdown(r Run) Wait {
	s := r.Slowdown
	if s == nil {
		return Wait{}
	}
	lasted := s.Confirmed
	if s.Warm > 0 {
		lasted = max(lasted, min(s.Clear, s.Warm+maxColdBlocks))
	}
	return Wait{Steps: max(0, SlowBlocks-lasted)}
}

// smallHarm waits for enough bad requests. Real services have small bursts that no history predicts.
func smallHarm(r Run) Wait {
	if r.Harm == nil {
		return Wait{}
	}
	steps := r.stepsUntilCrippled()
	for _, s := range r.Harm.SinceOnsets {
		steps = min(steps, s.StepsUntilHarm())
	}
	if steps > float64(r.StepsPerBake) {
		return r.neverInThisBake("The harm is small so far: a rollback without asking takes 50 more bad requests than usual, and 0.1% of the requests.")
	}
	return Wait{Steps: int(steps)}
}

// StepsUntilHarm returns how many more steps like these make MinHarmEvents, or +Inf if their share is negligible.
func (s Stretch) StepsUntilHarm() float64 {
	if s.Excess <= NegligibleShare*s.Requests {
		return math.Inf(1)
	}
	return max(0, math.Ceil(float64(s.Steps)*(MinHarmEvents-s.Excess)/s.Excess))
}

// stepsUntilCrippled is for a quiet service, whose version has failed many of its few requests from its start. For others it is +Inf.
func (r Run) stepsUntilCrippled() float64 {
	all := r.Harm.SinceStart
	failsMost := all.Bad >= 2*crippledShare*all.Requests // without a label, the first answers may be the old version's
	isFromStart := r.Harm.FailedEarly || failsMost
	isOneBurst := r.BadSteps < r.StepsIn(lastingSeconds/2)
	failsMany := all.Bad > 0 && all.Excess >= crippledShare*all.Requests
	if !failsMany || !isFromStart || isOneBurst {
		return math.Inf(1)
	}
	seenSteps := all.Steps - r.Harm.IdleSteps // silence doesn't show that it goes on
	untilFiveMinutes := float64(r.StepsIn(graveWaitMinutes*time.Minute.Seconds()) - seenSteps)
	untilEnoughFailures := math.Ceil(float64(all.Steps) * (minCrippledEvents - all.Bad) / all.Bad)
	return max(0, untilFiveMinutes, untilEnoughFailures)
}

// likeYesterday finds trouble that may come every day, although the history is too short to show that.
func likeYesterday(r Run) Wait {
	if !r.IsLikeYesterday || r.hasFailedTotally() {
		return Wait{}
	}
	return r.neverInThisBake("It was about as bad at this time yesterday, so it may happen every day.")
}

func (r Run) neverInThisBake(reason string) Wait {
	return Wait{Steps: r.StepsPerBake + 1, OnlyAskReason: reason}
}
