package eprocess

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// Tolerance is what a version may do in one step without being blamed. Cold caches and connections fail for reasons that pass.
type Tolerance struct {
	// Share of the events may be bad besides the usual ones. It is 0 once the version is warm.
	Share float64
	// IgnoresTotalFailure judges a step in which nearly all events are bad like any other.
	IgnoresTotalFailure bool
	// Elapsed is the time since the deployment. The history may tolerate more at that time of day.
	Elapsed time.Duration
	// IsDaily says that a longer history has trouble at this time every day. Then yesterday's was no outage.
	IsDaily bool
	// HasFineControl says that an old instance which was started for this trouble is without it.
	HasFineControl bool
}

func (t Tolerance) isTotalFailure(c Counts) bool {
	return !t.IgnoresTotalFailure && c.BadShare() >= course.NearlyAll
}

// WarmUp tolerates much at first and nothing after Duration. How much depends on how earlier versions started.
type WarmUp struct {
	Duration        time.Duration         // by default 5m, or a quarter of a short bake. Earlier starts may shorten or lengthen it.
	EarlierStartups []rules.StartupRecord // of healthy versions, oldest first
}

// cleanStartupsForNoTolerance is how many clean starts in a row show that the next one will be clean. If one start in
// ten is cold, 35 clean ones and then a cold one have a probability of 0.9³⁵ · 0.1, or 2.5 in 1,000.
const cleanStartupsForNoTolerance = 35

// ToleranceAt returns the tolerance at this age of the version. For an unknown service, the share is (1 − age/Duration)². Each
// clean start lowers it. It is at least twice what an earlier version needed at about this age.
func (w WarmUp) ToleranceAt(age time.Duration) Tolerance {
	age = max(0, age)
	if !guard.ColdStart.Applies(age < w.Duration) {
		return Tolerance{}
	}
	earlier := course.LearnStart(course.EarlierStarts{Journal: w.EarlierStartups}).Journal
	needed := earlier.ColdShareAt(age)
	timeLeft := 1 - age.Seconds()/w.Duration.Seconds()
	doubt := 1 - float64(earlier.CleanInARow())/cleanStartupsForNoTolerance
	return Tolerance{Share: min(1, max(doubt*timeLeft*timeLeft, 2*needed)), IgnoresTotalFailure: needed >= course.NearlyAll*minSecondsToBreach/60}
}

// MeanToleranceBetween returns the tolerance of a step. A short one gets that of its start, and a long one the mean.
func (w WarmUp) MeanToleranceBetween(fromAge, toAge time.Duration) (mean Tolerance) {
	parts := (toAge - fromAge) / (15 * time.Second)
	if parts < 2 {
		return w.ToleranceAt(fromAge)
	}
	for i := range parts {
		t := w.ToleranceAt(fromAge + (toAge-fromAge)*(2*i+1)/(2*parts))
		mean.Share, mean.IgnoresTotalFailure = mean.Share+t.Share, mean.IgnoresTotalFailure || t.IgnoresTotalFailure
	}
	mean.Share /= float64(parts)
	return mean
}

// RecordStartup describes a version's first minutes, for the versions after it. It returns nil if they show nothing: they
// had no trouble, but one of them had no events either. A cold start takes much less evidence than a breach. Otherwise
// weak ones would count as clean, and the next, slightly stronger one would be blamed.
func (w WarmUp) RecordStartup(minutes []Counts, usual Baseline) *rules.StartupRecord {
	shares, isCold := make([]float64, len(minutes)), false
	for i, c := range minutes {
		if usual.logEvidenceOfTrouble(c) > 0 {
			shares[i], isCold = math.Ceil(1e4*c.BadShare())/1e4, true
		}
	}
	earlier := course.LearnStart(course.EarlierStarts{Journal: w.EarlierStartups}).Journal
	switch {
	case isCold:
		return &rules.StartupRecord{ColdSharesByMinute: shares}
	case slices.ContainsFunc(minutes, func(c Counts) bool { return !c.hasEvents() }):
		return nil
	case earlier.HasColdStart():
		return &rules.StartupRecord{}
	}
	return &rules.StartupRecord{CleanInARow: earlier.CleanInARow() + 1}
}
