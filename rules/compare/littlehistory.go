package compare

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	// plausibleErrorShare is the most that passes without a comparison. More may be usual too, but then people must say so.
	plausibleErrorShare = 0.02
	// coldFactor is how many times the median share of its history a cold start has.
	coldFactor = 5
)

// seemsToWork allows for one stray failure, which is much among few requests.
func seemsToWork(c eprocess.Counts) bool {
	return c.Total >= course.EnoughRequests && c.Bad <= plausibleErrorShare*c.Total+1
}

// hasLittleHistory is false if the history couldn't be read, and for a plan that asks for more than it could show.
func (e *evidence) hasLittleHistory() bool {
	isWanted := e.comparesWithPast()
	return isWanted && e.Source != nil && e.testsForHigherBadShare() && e.history.missingReason == noHistoryReason
}

// evaluateUncompared judges what needs neither a baseline nor a control nor a limit.
func (e *evidence) evaluateUncompared(result *guard.Finding, f eprocess.Finding) {
	if f.HasFailedTotally && result.MeasuredValue != nil {
		result.Verdict, result.Reason = rules.VerdictBreached, e.buildReason(*result, f)
		result.ValueSinceOnset = e.findShareSinceOnset(*result)
		result.Wait.Steps = f.BadStepsUntilRollback
		if hadWorked := e.hasLittleHistory() && e.history.hasJustWorked; !hadWorked || e.versionReader.isMissingCountTakenAsZero {
			result.Note(guard.NoPast, "")
		}
		return
	}
	result.Verdict = rules.VerdictNoData
	result.Reason = strings.Join(appendMissingComparisons([]string{"There is nothing to compare with."}, *result), " ")
	if !e.hasLittleHistory() {
		return
	}
	result.Reason = "There is too little history, and no older version to compare with."
	all, recent := e.countsSinceWarmUp, e.windowCountsOfArm(versionArmIndex)
	if all.Total < course.EnoughRequests {
		all = recent
	}
	if e.measure() == picture.Errors {
		result.Reason += fmt.Sprintf(" %s of %s %s failed.", quantity.FormatNumber(all.Bad), quantity.FormatNumber(all.Total), e.TotalEventsNoun)
	}
	if e.measure().IsOfDurations() || seemsToWork(all) && (seemsToWork(recent) || recent.Bad == 0) {
		result.Sign = rules.SignNotJudged
	}
}

// hasJustWorked also looks at the last minutes. They are no baseline, because the version may have been announced late.
func hasJustWorked(past *picture.Past) bool {
	var sum eprocess.Counts
	for _, step := range past.Recent {
		if step.Mark.IsHealthy() && step.Whole.Err(picture.Errors) == nil {
			sum = sum.Plus(eprocess.Counts{Total: step.Whole.Answers.All, Bad: step.Whole.Answers.Failed})
		}
	}
	return seemsToWork(sum)
}

// dropColdStarts makes those counts missing that stand out around a deployment. There is one for each row.
func dropColdStarts(counts []eprocess.Counts, rows []picture.Row) {
	var shares []float64
	for _, c := range counts {
		if c.Total > 0 {
			shares = append(shares, c.BadShare())
		}
	}
	slices.Sort(shares)
	for i, c := range counts {
		if rows[i].Mark == picture.Starting && c.Total > 0 && c.Bad > coldFactor*max(1, shares[len(shares)/2]*c.Total) {
			counts[i] = eprocess.MissingCounts
		}
	}
}
