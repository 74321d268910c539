package compare

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// retrial tests a version anew once its trouble is over. The first test remembers one bad minute for hours.
type retrial struct {
	isDue    bool            // the first test has proven trouble, or has counted enough of it to extend the bake
	judge    *eprocess.Judge // nil: the trouble goes on
	counts   eprocess.Counts
	beganAt  time.Duration // the version's age
	acquitAt time.Duration
}

// addToRetrial follows the first test's step. A written limit counts over the whole bake, so it gets no retrial.
func (e *evidence) addToRetrial(version eprocess.Counts, controls []eprocess.Counts, sharedIncrease float64) {
	r, config := &e.retrial, e.judge.Config()
	if !r.isDue || e.Limit != nil || !config.HasHistory || !e.testsForHigherBadShare() {
		return
	}
	isOrdinary := func(c eprocess.Counts) bool { return c.Total > 0 && c.BadShare() <= config.History.NullShare }
	if r.judge == nil {
		if age := e.versionAge(); isOrdinary(e.windowCountsOfArm(versionArmIndex)) {
			// Trouble that comes at intervals, as from a leak, would be back within as much time as it first took.
			*r = retrial{isDue: true, judge: eprocess.NewJudge(*config), beganAt: age, acquitAt: 2*age - e.windowDuration()}
		}
		return
	}
	r.judge.SetTolerance(e.ownTolerance())
	r.judge.AddStep(version, controls, sharedIncrease)
	r.counts = r.counts.Plus(version)
	switch f := r.judge.Finding(); {
	case f.IsSuspicious(e.requiredEValue()), e.isUnusual(r.counts):
		r.judge = nil
	case e.versionAge() < r.acquitAt, !f.HasEnoughTraffic:
	case guard.Retrial.Applies(isOrdinary(r.counts)):
		e.judge, e.judgedFrom, e.countsSinceWarmUp = r.judge, r.beganAt, r.counts
		e.retrial = retrial{}
	}
}
