package worlds

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const (
	warmUpSeconds              = 300
	ignoredSecondsOfHistory    = 300 // before the deployment, which may be announced late
	ignoredSecondsAfterRelease = 300 // left out of the history
	minJudgedIntervalSeconds   = 15
)

// outcome is what Bakewatch does about a deployment.
type outcome struct {
	// Seconds after the deployment; 0: never. People are asked at the latest when the version is rolled back.
	secondsToQuestion, secondsToRollback int
	isCalledHealthy                      bool // at the end of the bake
}

// judgeDeployment decides like a default plan whose rule may roll back.
func (c Scenario) judgeDeployment(d countsAroundDeployment) outcome {
	threshold := rules.RequiredMeanEValue(0)
	startup := newStartupTolerance(d)
	step := max(minJudgedIntervalSeconds, c.evaluationSeconds)
	perStep := step / c.evaluationSeconds
	newVersionCounts, oldVersionCounts := sumEvery(d.newVersionCounts, perStep), sumEvery(d.oldVersionCounts, perStep)

	model, isKnown := estimateUsualErrors(d, step)
	judge := eprocess.NewJudge(newJudgeSetup(model, isKnown, c.hasOldVersion, threshold, step))
	wasBadBefore := isKnown && wasAlreadyBad(d, model, threshold, c.evaluationSeconds, perStep)

	var o outcome
	var afterStartup eprocess.Counts
	for i, counts := range newVersionCounts {
		var controls []eprocess.Counts
		if c.hasOldVersion {
			controls = oldVersionCounts[i : i+1]
		}
		tolerated := startup.ShareAt(time.Duration(i*step) * time.Second)
		judge.Forgive(tolerated)
		judge.See(counts, controls, 0)
		if !counts.Known() {
			continue
		}
		if tolerated == 0 {
			afterStartup.Total, afterStartup.Bad = afterStartup.Total+counts.Total, afterStartup.Bad+counts.Bad
		}
		finding := judge.Finding()
		if finding.Wealth < threshold || wasBadBefore {
			continue
		}
		if o.secondsToQuestion == 0 {
			o.secondsToQuestion = (i + 1) * step
		}
		if !finding.Weak(threshold) {
			o.secondsToRollback = (i + 1) * step
			return o
		}
	}
	finding := judge.Finding()
	o.isCalledHealthy = o.secondsToQuestion == 0 && finding.Telling && !finding.Suspicious(threshold) && !model.IsUnusual(afterStartup)
	return o
}

func newJudgeSetup(model eprocess.Model, isKnown, hasOldVersion bool, threshold float64, step int) eprocess.Setup {
	setup := eprocess.Setup{
		Bets:    eprocess.Bets{Threshold: threshold, Looks: bakeSeconds / step, Step: float64(step)},
		History: model, Known: isKnown, Matters: rules.DefaultRegressionMargin.AddTo(model.Level),
	}
	if isKnown {
		setup.Nulls = []eprocess.Model{model}
		if hasOldVersion {
			setup.Controls = setup.Nulls
		}
	}
	return setup
}

func estimateUsualErrors(d countsAroundDeployment, step int) (eprocess.Model, bool) {
	minutes := removeCountsAfterReleases(d.historyByMinute, d.earlierDeploymentSecondsAgo, 60)
	scale := eprocess.Scale{LooksPerMinute: 60 / float64(step), Row: max(1, float64(step)/60), Worse: rules.DefaultRegressionMargin.AddTo}
	return eprocess.Estimate(minutes[:len(minutes)-ignoredSecondsOfHistory/60], scale)
}

func wasAlreadyBad(d countsAroundDeployment, model eprocess.Model, threshold float64, evaluationSeconds, perStep int) bool {
	counts := removeCountsAfterReleases(d.lastHalfHour, d.earlierDeploymentSecondsAgo, evaluationSeconds)
	counts = counts[:len(counts)-ignoredSecondsOfHistory/evaluationSeconds]
	return eprocess.Before(model, sumEvery(counts, perStep), threshold) >= threshold
}

// removeCountsAfterReleases returns the counts with those after earlier deployments missing.
func removeCountsAfterReleases(counts []eprocess.Counts, releases []int, secondsPerCount int) []eprocess.Counts {
	counts = append([]eprocess.Counts(nil), counts...)
	for _, secondsAgo := range releases {
		first := len(counts) - (secondsAgo+secondsPerCount-1)/secondsPerCount
		end := len(counts) - max(0, secondsAgo-ignoredSecondsAfterRelease)/secondsPerCount
		for i := max(0, first); i < end; i++ {
			counts[i] = eprocess.Missing
		}
	}
	return counts
}

const maxStartupsToLearnFrom = 20 // as many as the journal keeps

// newStartupTolerance learns from the first minutes after earlier deployments.
func newStartupTolerance(d countsAroundDeployment) compare.StartupTolerance {
	tolerance := compare.StartupTolerance{WarmUpDuration: warmUpSeconds * time.Second}
	for _, secondsAgo := range d.earlierDeploymentSecondsAgo {
		first := len(d.historyByMinute) - (secondsAgo+59)/60
		if len(tolerance.Earlier) == maxStartupsToLearnFrom || first < 0 || first+rules.StartupRecordMinutes > len(d.historyByMinute) {
			continue
		}
		record := make(rules.StartupBadRatios, rules.StartupRecordMinutes)
		for minute, counts := range d.historyByMinute[first : first+rules.StartupRecordMinutes] {
			if counts.Total > 0 {
				record[minute] = counts.Bad / counts.Total
			}
		}
		tolerance.Earlier = append(tolerance.Earlier, record)
	}
	return tolerance
}
