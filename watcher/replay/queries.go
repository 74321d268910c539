package replay

import (
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const recordingSourceName = "recording"

// The labels of the two samples in a query's result.
const (
	countKindLabel       = "count"
	badCountLabelValue   = "bad"
	totalCountLabelValue = "total"
)

// newCountsQuery asks what the measure counted within the window.
func newCountsQuery(measure string, window rules.Duration) rules.Query {
	return rules.Query{PrometheusName: recordingSourceName, PromQLTemplate: measure + "[" + window.String() + "]"}
}

func (r ServiceRecording) newAnswerer(q rules.Query) func(at time.Time) rules.QueryResult {
	if q.PrometheusName == durationsSourceName {
		return r.newDurationsAnswerer(q)
	}
	if answer := r.newRoutesAnswerer(q); answer != nil {
		return answer
	}
	return func(at time.Time) rules.QueryResult { return r.answerQuery(q, at) }
}

// answerQuery answers a query of newCountsQuery. The result is empty unless the whole window was recorded.
func (r ServiceRecording) answerQuery(q rules.Query, at time.Time) rules.QueryResult {
	name, rest, _ := strings.Cut(q.PromQLTemplate, "[")
	var window rules.Duration
	if err := window.UnmarshalText([]byte(strings.TrimSuffix(rest, "]"))); err != nil {
		return rules.QueryResult{Err: rules.NewQueryError(rules.QueryInvalid, "%q: %w", q.PromQLTemplate, err)}
	}
	for _, m := range r.Measures {
		if m.RuleName != name {
			continue
		}
		counts, ok := m.TimeSeries.CountsBetween(at.Add(-time.Duration(window)), at)
		if !ok {
			return rules.QueryResult{}
		}
		return rules.QueryResult{Samples: []rules.Sample{
			{Labels: map[string]string{countKindLabel: badCountLabelValue}, Value: counts.Bad},
			{Labels: map[string]string{countKindLabel: totalCountLabelValue}, Value: counts.Total},
		}}
	}
	return rules.QueryResult{Err: rules.NewQueryError(rules.QueryInvalid, "the recording has no %q", name)}
}

// readCountsFromQueryResults reads the result of newCountsQuery.
func readCountsFromQueryResults(got []rules.QueryResult) (EventCounts, error) {
	var counts EventCounts
	for _, result := range got {
		if len(result.Samples) == 0 {
			return counts, rules.NewQueryError(rules.QueryResultEmpty, "nothing was recorded at this time")
		}
		for _, sample := range result.Samples {
			if sample.Labels[countKindLabel] == badCountLabelValue {
				counts.Bad = sample.Value
			} else {
				counts.Total = sample.Value
			}
		}
	}
	return counts, nil
}

// periodsLeftOutOfBaselines returns when bad versions were live, and the time around all known deployments.
func (r ServiceRecording) periodsLeftOutOfBaselines() (periods []rules.TimeRange) {
	for _, bad := range r.UnhealthyPeriods {
		periods = append(periods, rules.TimeRange{From: bad.From.Add(-rules.MaxDeployAnnouncementDelay), To: bad.To})
	}
	for _, d := range r.KnownDeployments {
		periods = append(periods, rules.PeriodAroundDeployment(d.DeployedAt))
	}
	return periods
}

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

func (r ServiceRecording) answerBaselineRequest(p rules.BaselineRequest) [][]rules.QueryResult {
	results := make([][]rules.QueryResult, len(p.Queries))
	for i, q := range p.Queries {
		results[i] = make([]rules.QueryResult, p.InstantCount())
		answer := r.newAnswerer(q)
		for j := range results[i] {
			results[i][j] = answer(p.From.Add(time.Duration(j) * p.Step))
		}
	}
	return results
}
