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
	// isDueForSpike holds only while the spike is single.
	isDueForSpike bool
	// first goes on after a single spike is forgiven, and takes over again at the next.
	first *firstTrial
}

type firstTrial struct {
	judge      *eprocess.Judge
	judgedFrom time.Duration
	forgiven   eprocess.Counts
}

// addToRetrial follows the first test's step. A written limit counts over the whole bake, so only a single spike gets a retrial then.
func (e *evidence) addToRetrial(version eprocess.Counts, controls []eprocess.Counts, sharedIncrease float64) {
	r, config := &e.retrial, e.judge.Config()
	if !config.HasHistory || !e.testsForHigherBadShare() {
		return
	}
	e.addToSpikes(version)
	if r.first != nil {
		e.addToFirstTrial(version, controls, sharedIncrease)
		return
	}
	isDue := r.isDue && e.Limit == nil
	if e.spikes.isSingle() {
		isDue = r.isDue || r.isDueForSpike
	}
	if !isDue {
		r.judge = nil
		return
	}
	if r.judge == nil {
		e.beginRetrial()
		return
	}
	r.judge.SetTolerance(e.ownTolerance())
	r.judge.AddStep(version, controls, sharedIncrease)
	r.counts = r.counts.Plus(version)
	switch f := r.judge.Finding(); {
	case f.IsSuspicious(e.requiredEValue()), e.isUnusual(r.counts):
		r.judge = nil
	case e.versionAge() < r.acquitAt, !f.HasEnoughTraffic:
	case guard.Retrial.Applies(e.isOrdinary(r.counts)):
		e.acquit()
	}
}

func (e *evidence) isOrdinary(c eprocess.Counts) bool {
	most := e.judge.Config().History.NullShare
	if e.Limit != nil {
		most = max(most, e.mostAllowedShare())
	}
	return c.Total > 0 && c.BadShare() <= most
}

// beginRetrial waits for a clean window.
func (e *evidence) beginRetrial() {
	if !e.isOrdinary(e.windowCountsOfArm(versionArmIndex)) {
		return
	}
	age := e.versionAge()
	// Trouble that comes at intervals, as from a leak, would be back within as much time as it first took.
	acquitAt := 2*age - e.windowDuration()
	if e.spikes.isSingle() {
		acquitAt = min(acquitAt, age+min(e.windowDuration(), longestSecondWindow))
	}
	r := &e.retrial
	r.judge, r.counts = eprocess.NewJudge(*e.judge.Config()), eprocess.Counts{}
	r.beganAt, r.acquitAt = age, acquitAt
}

func (e *evidence) acquit() {
	r := e.retrial
	e.retrial = retrial{}
	if e.spikes.isSingle() {
		all := e.countsSinceWarmUp
		e.retrial.first = &firstTrial{e.judge, e.judgedFrom, eprocess.Counts{Total: max(0, all.Total-r.counts.Total), Bad: max(0, all.Bad-r.counts.Bad)}}
	}
	e.judge, e.judgedFrom, e.countsSinceWarmUp = r.judge, r.beganAt, r.counts
}

func (e *evidence) addToFirstTrial(version eprocess.Counts, controls []eprocess.Counts, sharedIncrease float64) {
	first := e.retrial.first
	first.judge.SetTolerance(e.ownTolerance())
	first.judge.AddStep(version, controls, sharedIncrease)
	if !e.spikes.isSingle() {
		e.judge, e.judgedFrom, e.countsSinceWarmUp = first.judge, first.judgedFrom, e.countsSinceWarmUp.Plus(first.forgiven)
		e.retrial = retrial{}
	}
}
