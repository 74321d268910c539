package served

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// checkRecovery takes a record whose harm a reading has ended. Those good minutes may be another version's, which came without an event.
func (s Search) checkRecovery(r *reader, q target.Question, cleared target.Record) target.Record {
	then, last := s.readRequestsByLabel(r, q.Record.At), s.readRequestsByLabel(r, q.Until)
	if q.Label != "" && then[q.Label] > 0 {
		busiest, all := q.Label, 0.0
		for _, label := range slices.Sorted(maps.Keys(last)) {
			all += last[label]
			if last[label] > last[busiest] {
				busiest = label
			}
		}
		if last[q.Label] >= serving.RealShare*all {
			return cleared
		}
		harmful := q.Record
		harmful.GaveWayTo = busiest
		return harmful
	}
	if s.readOldestStart(r, q.Until).After(q.Record.At) {
		cleared.HiddenHarm = q.Record.Harm
	}
	return cleared
}

// readRequestsByLabel is empty if the series have no version label.
func (s Search) readRequestsByLabel(r *reader, at time.Time) map[string]float64 {
	rule := findErrorRule(s.Watch.Plan)
	query, label, ok := s.buildQuery(rule.RequestsSelector, rule.selection, r.minStep)
	if !ok || label == "" {
		return nil
	}
	requests := map[string]float64{}
	for _, sample := range r.readInstant(query, at).Samples {
		requests[sample.Labels[label]] += sample.Value
	}
	return requests
}

// readOldestStart is zero if the start times of the processes are unknown.
func (s Search) readOldestStart(r *reader, at time.Time) time.Time {
	for _, source := range servicehealth.SourcesOf(*s.Watch.Plan, s.Watch.Deployment.Environment) {
		if source.Measure != picture.InstancesUp {
			continue
		}
		if seconds := valueOf(r.readInstant(source.OldestStartQuery(), at)); seconds > 0 {
			return time.Unix(int64(seconds), 0)
		}
	}
	return time.Time{}
}

func (r *reader) readInstant(q rules.Query, at time.Time) rules.QueryResult {
	if r.err != nil {
		return rules.QueryResult{}
	}
	at = at.Truncate(time.Second)
	result := r.query(at, at, r.minStep, []rules.Query{q})[0][0]
	r.err = result.Err
	return result
}
