package judge

import (
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// suspectsRefusals reports whether the rule sees refusals that may come to count like errors.
func (r *Rule) suspectsRefusals() bool {
	return r.doRefusalsRollBack && r.judge != nil && r.judge.Focus().Measure == picture.Rejections
}

// claimsRefusals reports whether they do.
func (r *Rule) claimsRefusals() bool { return r.Case != nil && r.Case.Measure == picture.Rejections }

// testifyRefusals takes their measure wherever that of errors is taken. Without a sound one, the guards would be blind, so they only ask.
func (r *Rule) testifyRefusals(c *guard.Case) {
	g := r.Group
	measured := course.Account{Claim: c.Claim, Release: c.Release, Incident: c.Incident}
	measured.Old.Name = c.Old.Name
	g.book.Testify(&measured, "")
	if !measured.Course.IsClear || r.hasUnsoundCounts {
		c.Measure, c.Loss.AreNoErrors = picture.Unnamed, true
		return
	}
	c.Account = measured
	c.Release.FollowsLastingHarm = g.followsLastingHarm
	for _, member := range g.Members {
		if follower, is := member.judge.(controlFollower); is && !member.readsDurations {
			c.WarmUp = follower.WarmUp()
		}
	}
}
