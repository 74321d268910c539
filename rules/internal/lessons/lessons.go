// Package lessons queues the requests of evidence that learns its past in several steps.
//
// Start reading at Queue.
package lessons

import (
	"cmp"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Lesson is a request for the past, and what to do with its results.
type Lesson struct {
	Request rules.BaselineRequest
	// Add gets the results of each instant at which no query failed.
	Add func(at time.Time, got []rules.QueryResult)
	// Done is optional. It may ask for more.
	Done func()
}

// Queue has the methods that rules.EvidenceNeedingBaseline adds to evidence.
type Queue struct {
	// Excluded are the periods around earlier deployments, and Bad those of bad versions. They are set during a lesson.
	Excluded, Bad []rules.TimeRange
	// Err is the first error of a query.
	Err  error
	left []Lesson
}

// Ask adds a lesson. The evidence must be able to do without its results.
func (q *Queue) Ask(l Lesson) {
	for i := range l.Request.Queries {
		l.Request.Queries[i].IsOptional = true
	}
	q.left = append(q.left, l)
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (q *Queue) NextBaselineRequest() (rules.BaselineRequest, bool) {
	if len(q.left) == 0 {
		return rules.BaselineRequest{}, false
	}
	return q.left[0].Request, true
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (q *Queue) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	l, row := q.left[0], make([]rules.QueryResult, len(results))
	q.left = append([]Lesson(nil), q.left[1:]...)
	q.Excluded, q.Bad = excluded, rules.PeriodsOfBadVersions(excluded)
	for j := range results[0] {
		for i := range row {
			row[i] = results[i][j]
		}
		err := FirstError(row)
		if q.Err = cmp.Or(q.Err, err); err == nil {
			l.Add(l.Request.From.Add(time.Duration(j)*l.Request.Step), row)
		}
	}
	if q.Excluded, q.Bad = nil, nil; l.Done != nil {
		l.Done()
	}
}

// WasBad reports whether a bad version was live in the span before an instant.
func (q *Queue) WasBad(at time.Time, span time.Duration) bool {
	return rules.TimeRange{From: at.Add(-span), To: at}.OverlapsAny(q.Bad)
}

// FirstError returns nil if all queries have a result.
func FirstError(got []rules.QueryResult) (err error) {
	for _, result := range got {
		err = cmp.Or(err, result.Err)
	}
	return err
}
