package resources

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	recentSteps = 30
	// startSteps is for how long earlier instances are followed after their start.
	startSteps = 60
)

// surelyBefore is before any instance of the version.
func (e *evidence) surelyBefore() time.Time {
	return e.deployedAt.Add(-rules.MaxDeployAnnouncementDelay)
}

// isEarlier reports whether a reading of the past is surely that of an earlier version, and of a good one.
func (e *evidence) isEarlier(i *instance) bool {
	isOld := i.bornAt.Before(e.surelyBefore())
	if e.labelsTell {
		isOld = !i.isSelected
	}
	return isOld && i.seenAt.Sub(e.badAt).Abs() >= e.span
}

// Learn implements picture.Judge.
func (e *evidence) Learn(past *picture.Past) {
	e.labelsTell = past.Fleet.LabelsTellVersion
	e.learnRecent(&fleet{}, past.LastHealthy)
	e.learnRecent(&e.fleet, past.Between(e.deployedAt.Add(-recentSteps*e.step), e.deployedAt))
	for _, youth := range past.Fleet.Youths {
		var young fleet
		for _, step := range youth {
			for _, i := range e.addEarlier(&young, step) {
				e.learnAge(i)
			}
		}
	}
}

func (e *evidence) learnRecent(f *fleet, steps []*picture.Step) {
	for _, step := range steps {
		earlier := e.addEarlier(f, step)
		for _, i := range earlier {
			e.recent.add(i)
		}
		e.countBefore = max(e.countBefore, len(earlier))
	}
}

// addEarlier returns the step's instances of earlier good versions.
func (e *evidence) addEarlier(f *fleet, step *picture.Step) []*instance {
	e.pastErr = cmp.Or(e.pastErr, step.Fleet.UsageErr)
	if !step.Mark.IsHealthy() {
		e.badAt = step.At
	}
	return slices.DeleteFunc(f.add(step), func(i *instance) bool { return !e.isEarlier(i) })
}

// HasPast reports whether there is any CPU or memory to compare with.
func (e *evidence) HasPast() bool { return e.recent.cores+e.recent.peak > 0 }

func (e *evidence) learnAge(i *instance) {
	if age := i.seenAt.Sub(i.bornAt); age <= startSteps*e.step {
		index := int(age / e.step)
		e.byAge = append(e.byAge, make([]usage, max(0, index+1-len(e.byAge)))...)
		e.byAge[index].add(i)
	}
}

// atAge returns the usage of earlier instances. It has no readings if none is known at that age.
func (e *evidence) atAge(age time.Duration) usage {
	if index := int(age / e.step); index >= 0 && index < len(e.byAge) {
		return e.byAge[index]
	}
	return usage{}
}

// peakUntil returns the most memory that an earlier instance had up to an age.
func (e *evidence) peakUntil(age time.Duration) (peak float64) {
	for _, u := range e.byAge[:min(len(e.byAge), int(age/e.step)+1)] {
		peak = max(peak, u.peak)
	}
	return peak
}
