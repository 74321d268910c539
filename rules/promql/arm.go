package promql

import "github.com/bakewatch/bakewatch/rules"

// ComparisonArm is one side of a comparison: it says whose series to query, and when.
type ComparisonArm struct {
	Deployment rules.Deployment
	// SelectsAllVersions selects all versions and slots.
	SelectsAllVersions bool
	// SelectsOtherVersionsOnly selects all versions, or slots, except the deployment's.
	SelectsOtherVersionsOnly bool
	// TimeOffset is how long before the evaluation.
	TimeOffset rules.Duration

	isPreviousVersion bool
}

// DeployedVersionArm is the arm of the new version.
func DeployedVersionArm(d rules.Deployment) ComparisonArm { return ComparisonArm{Deployment: d} }

// WholeServiceArm is the arm of all versions of the service. It keeps only the service and
// environment, so that all watches of the service send the same queries.
func WholeServiceArm(d rules.Deployment) ComparisonArm {
	return ComparisonArm{Deployment: rules.Deployment{Service: d.Service, Environment: d.Environment}, SelectsAllVersions: true}
}

// LastWeekArm is the arm of the whole service a week ago.
func LastWeekArm(d rules.Deployment) ComparisonArm {
	a := WholeServiceArm(d)
	a.TimeOffset = 7 * oneDay
	return a
}

const oneDay = rules.Duration(24 * 3600 * 1e9)

// PreviousVersionOrSlotArm is the arm of the previous version or, with slots, of the other slot. Missing
// is a sentence that says why there is none.
func (s SeriesScope) PreviousVersionOrSlotArm(d rules.Deployment, selectors ...*Selector) (a ComparisonArm, missing string) {
	switch {
	case len(s.slotMatchers) > 0:
		return s.otherSlotArm(d)
	case s.marksCanary(d):
		return ComparisonArm{Deployment: d, isPreviousVersion: true}, ""
	case !s.allSelectorsDependOnPlaceholder(selectors, "version"):
		return ComparisonArm{}, "Versions can't be told apart."
	case d.PreviousVersion == "":
		return ComparisonArm{}, "There is no older version to compare with."
	case d.PreviousVersion == d.Version:
		return ComparisonArm{}, "The previous version is the same."
	}
	d.Version, d.PreviousVersion = d.PreviousVersion, ""
	return ComparisonArm{Deployment: d, isPreviousVersion: true}, ""
}

// allSelectorsDependOnPlaceholder reports whether all selectors select other series if the placeholder's value
// changes.
func (s SeriesScope) allSelectorsDependOnPlaceholder(selectors []*Selector, placeholder string) bool {
	for _, selector := range selectors {
		apart := s.ofService(selector).SelectsPlaceholderValue(placeholder)
		if placeholder == "version" {
			apart = s.SelectsNewVersionOnly(selector)
		}
		if !apart {
			return false
		}
	}
	return len(selectors) > 0
}

func (s SeriesScope) otherSlotArm(d rules.Deployment) (a ComparisonArm, missing string) {
	if len(s.slotMatchers) != 2 {
		return ComparisonArm{}, "There are more than two slots."
	}
	if _, known := s.slotMatchers[d.Slot]; !known {
		return ComparisonArm{}, "The event names no slot of the plan."
	}
	for name := range s.slotMatchers {
		if name != d.Slot {
			d.Slot = name
			break
		}
	}
	return DeployedVersionArm(d), ""
}

// ToggleOffUsersArm is the arm of the users for whom a feature toggle is off. The selectors must contain
// $cohort. Missing is a sentence that says why there is none.
func (s SeriesScope) ToggleOffUsersArm(d rules.Deployment, selectors ...*Selector) (a ComparisonArm, missing string) {
	const off = "off"
	switch {
	case !s.allSelectorsDependOnPlaceholder(selectors, "cohort"):
		return ComparisonArm{}, "Cohorts can't be told apart, because no selector has $cohort."
	case d.Cohort == off:
		return ComparisonArm{}, "The deployment is for users without the feature."
	}
	d.Cohort = off
	return DeployedVersionArm(d), ""
}

// SeriesOfArm returns the arm's series.
func (s SeriesScope) SeriesOfArm(selector *Selector, a ComparisonArm) Series {
	if a.SelectsAllVersions {
		return Series{selector: s.ofService(selector), timeOffset: a.TimeOffset, ignoresRenames: true}
	}
	if a.SelectsOtherVersionsOnly {
		return s.seriesOfOtherVersions(selector, a.Deployment)
	}
	series := s.SeriesOfDeployment(selector, a.Deployment)
	series.timeOffset = a.TimeOffset
	if s.marksCanary(a.Deployment) {
		series.versionFilterSetOperators = s.buildCanaryFilter(a)
	}
	return series
}

// AllSelectorsReadNewVersionOnly reports whether SelectsNewVersionOnly is true for all selectors.
func (s SeriesScope) AllSelectorsReadNewVersionOnly(selectors ...*Selector) bool {
	for _, selector := range selectors {
		if !s.SelectsNewVersionOnly(selector) {
			return false
		}
	}
	return len(selectors) > 0
}
