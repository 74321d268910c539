package guard

import (
	"cmp"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// driftedTail times the usual slow requests are more than chance gives in half an hour.
const driftedTail = 2

// furtherDrift is how many times a tail grows if all requests take a quarter longer.
const furtherDrift = 3

// ordinary finds trouble that is no chance, but of a kind that the service has without deployments too.
func ordinary(c *Case) *Limit {
	isGrave := c.Measure == picture.Errors && c.Now.Mean()-c.Usual >= GraveShare
	if c.Yardstick == nil || c.Part != "" || isGrave || c.AreOldFine() {
		return nil
	}
	minutes := float64(c.At.Sub(cmp.Or(c.Course.FirstAt, c.Since))) / float64(c.Release.Minute)
	past := c.Yardstick.ExplainOrdinary(c.Now, max(c.Usual, c.Yardstick.Usual), minutes)
	if past == "" {
		return nil
	}

	return limit(Ask, "That isn't far beyond what the service does without a deployment. %s", past)
}

// drifted finds a tail that was above the day's before the deployment, and has only drifted on. The mean would show more than that.
func drifted(c *Case) *Limit {
	if c.Yardstick == nil || c.Measure != picture.SlowRequests || c.Part != "" || c.AreOldFine() {
		return nil
	}
	before := c.Yardstick.Usual
	if before < driftedTail*c.Usual || c.Now.Mean() > bulkShare {
		return nil
	}
	reach := Ask
	if c.Now.Mean() <= furtherDrift*before && !c.IsWritten { // no version passes above a limit
		reach = Remark
	}
	return limit(reach, "It was already %s in the half hour before the deployment.", formatMean(c.Measure, before))
}
