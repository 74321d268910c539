package compare

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const (
	// A step of a spike has spikeFactor times the usual bad events, and spikeEvents more. Chance gives no such step.
	spikeEvents, spikeFactor = 5, 5
	// longestSpike is a minute that straddles a scrape. Longer trouble must have had the time to come back.
	longestSpike = 75 * time.Second
	// longestSecondWindow bounds the second clean window after a spike.
	longestSecondWindow = 5 * time.Minute
)

// spikes are the steps after the warm-up that were far worse than is allowed.
type spikes struct {
	from, until time.Duration // the version's age
	counts      eprocess.Counts
	wasBreach   bool
}

func (s spikes) isSingle() bool { return s.counts.Bad > 0 && s.until-s.from <= longestSpike }

func (e *evidence) addToSpikes(step eprocess.Counts) {
	least := spikeEvents + spikeFactor*e.judge.Config().History.UsualShare*step.Total
	if !e.isWarm() || !step.IsKnown() || step.Bad < least || step.BadShare() <= e.mostAllowedShare() {
		return
	}
	s := &e.spikes
	if s.counts.Bad == 0 {
		s.from = e.versionAge() - e.stepDuration()
	}
	s.until, s.counts = e.versionAge(), s.counts.Plus(step)
}

// allowForSpike lets the bake wait for the retrial of a single spike, instead of being extended. Afterwards the pass names it.
func (e *evidence) allowForSpike(result *guard.Finding) {
	e.spikes.wasBreach = e.spikes.wasBreach || result.SequentialTest.EValue >= e.requiredEValue()
	if !e.spikes.isSingle() || result.Sign != "" {
		return
	}
	switch isHeldBack := result.BakeEndVerdictIfInconclusive == rules.VerdictInconclusive; {
	case isHeldBack && e.spikes.wasBreach: // the guards follow it, and say when its question ends
		e.retrial.isDueForSpike = true
	case isHeldBack:
		e.retrial.isDueForSpike = true
		result.Sign = rules.SignDoubt
	case mayPass(result):
		c := e.spikes.counts
		result.Sign = rules.SignRemark
		result.Reason += fmt.Sprintf(" It had one spike, %s after the deployment: %s%s.", phrase.Minutes(e.spikes.from), e.describeSymptom(c.BadShare(), e.history.cutoff), e.formatCounts(c.Bad, c.Total))
	}
}
