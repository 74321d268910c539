package suspect

import (
	"cmp"
	"fmt"
	"math"

	"gonum.org/v1/gonum/mathext"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/rules"
)

// breachSpread says which instances a breach affects.
type breachSpread struct {
	affectsOnlyNewVersion, affectsOtherVersions bool
	singleInstanceReason                        string // set if a single new instance is affected
}

const (
	// unaffectedInstanceSignificance is the significance level of isBadRatioSignificantlyBelow.
	unaffectedInstanceSignificance = 0.01
)

// findBreachSpreadAcrossVersions compares instances with half of the new version's increase above normal: clearly
// below it, they are unaffected.
func findBreachSpreadAcrossVersions(f BreachFacts) breachSpread {
	fresh, rest := sumInstanceEventCounts(f.InstanceEventCountsByVersion.NewVersion), sumInstanceEventCounts(f.InstanceEventCountsByVersion.OtherVersions)
	normal := f.normalBadRatio()
	if badRatio(fresh) <= normal {
		return breachSpread{}
	}
	half := (normal + badRatio(fresh)) / 2
	s := breachSpread{
		affectsOnlyNewVersion: isBadRatioSignificantlyBelow(rest, half),
		affectsOtherVersions:  rest.TotalEvents > 0 && rest.BadEvents >= course.MinBadEvents && badRatio(rest) >= half,
	}
	if !s.affectsOtherVersions {
		s.singleInstanceReason = f.singleInstanceReason(normal)
	}
	if s.singleInstanceReason != "" {
		s.affectsOnlyNewVersion = false
	}
	return s
}

// normalBadRatio returns the usual ratio of bad events. It ignores control groups of the same minutes,
// because they may be affected.
func (f BreachFacts) normalBadRatio() (level float64) {
	for _, c := range f.Comparisons {
		switch c.ControlKind {
		case rules.ControlBeforeDeployment, rules.ControlLastWeek, rules.ControlLoadTest:
			if c.MissingReason == "" && !c.IsControlAffected {
				level = max(level, c.ControlLevelOrLimit)
			}
		case rules.ControlPreviousVersion, rules.ControlToggleOff, "":
		}
	}
	return level
}

// singleInstanceReason returns a reason if one of several new instances has all the trouble.
func (f BreachFacts) singleInstanceReason(normal float64) string {
	var worst, others rules.InstanceEventCounts
	serving := 0
	for _, i := range f.InstanceEventCountsByVersion.NewVersion {
		if i.TotalEvents <= 0 {
			continue
		}
		serving++
		if i.BadEvents > worst.BadEvents {
			others, worst = sumInstanceEventCounts([]rules.InstanceEventCounts{others, worst}), i
		} else {
			others = sumInstanceEventCounts([]rules.InstanceEventCounts{others, i})
		}
	}
	if serving < 2 || !isBadRatioSignificantlyBelow(others, (normal+badRatio(worst))/2) {
		return ""
	}
	return fmt.Sprintf("Only 1 of %d instances of %s is affected: %s.", serving, f.Version, worst.Name)
}

// isBadRatioSignificantlyBelow reports whether so few bad events are unlikely at this ratio, for a Poisson
// distribution of clusters.
func isBadRatioSignificantlyBelow(i rules.InstanceEventCounts, ratio float64) bool {
	if i.TotalEvents <= 0 || ratio <= 0 {
		return false
	}
	// The same as gonum's distuv.Poisson.CDF, whose package would add linear algebra to the binary.
	return mathext.GammaIncRegComp(math.Floor(i.BadEvents/course.EventsPerBurst+1), i.TotalEvents*ratio/course.EventsPerBurst) <= unaffectedInstanceSignificance
}

func (s breachSpread) onlyNewVersionReason(f BreachFacts) string {
	if !s.affectsOnlyNewVersion {
		return ""
	}
	return fmt.Sprintf("Only instances of %s are affected.", f.Version)
}

func (s breachSpread) otherVersionsAffectedReason(f BreachFacts) string {
	if !s.affectsOtherVersions {
		return ""
	}
	return fmt.Sprintf("Instances of %s are affected as well.", cmp.Or(f.PreviousVersion, "the old version"))
}

func sumInstanceEventCounts(instances []rules.InstanceEventCounts) (all rules.InstanceEventCounts) {
	for _, i := range instances {
		all.BadEvents, all.TotalEvents = all.BadEvents+i.BadEvents, all.TotalEvents+i.TotalEvents
	}
	return all
}

func badRatio(i rules.InstanceEventCounts) float64 {
	if i.TotalEvents <= 0 {
		return 0
	}
	return i.BadEvents / i.TotalEvents
}
