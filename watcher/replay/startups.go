package replay

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// startupsBefore returns how known good versions started before the instant, each compared with the minutes that followed.
func (m RecordedMeasure) startupsBefore(at time.Time, known []DeploymentToReplay) []rules.StartupRecord {
	var warmUp eprocess.WarmUp
	for _, d := range slices.SortedFunc(slices.Values(known), func(a, b DeploymentToReplay) int { return a.DeployedAt.Compare(b.DeployedAt) }) {
		minutes := make([]eprocess.Counts, max(0, min(30, at.Sub(d.DeployedAt)/time.Minute)))
		if d.IsBad || len(minutes) <= rules.StartupRecordMinutes {
			continue
		}
		for i := range minutes {
			from := d.DeployedAt.Add(time.Duration(i) * time.Minute)
			counts, _ := m.TimeSeries.CountsBetween(from, from.Add(time.Minute))
			minutes[i] = eprocess.Counts(counts)
		}
		usual := eprocess.NewBaselineFromSample(eprocess.Sum(minutes[rules.StartupRecordMinutes:]), rules.DefaultRegressionMargin.AddTo, eprocess.Baseline{}, false)
		if record := warmUp.RecordStartup(minutes[:rules.StartupRecordMinutes], usual); record != nil {
			warmUp.EarlierStartups = append(warmUp.EarlierStartups, *record)
		}
	}
	return warmUp.EarlierStartups
}
