package read

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Hours is what the whole service did in some periods, without buckets or routes. Its rows have gaps, and no order.
type Hours struct {
	Rows  picture.Rows
	Usage []picture.UsageRow
}

// ReadHours is for a new reader, instead of all else. It ends at the first failure that may pass.
func (r *Reader) ReadHours(periods []rules.TimeRange, marks picture.Periods, query func(rules.BaselineRequest) [][]rules.QueryResult) (Hours, error) {
	hours := Hours{Rows: picture.Rows{Duration: picture.CoarseRow}}
	var usage [][]picture.UsageRow
	h := r.service.newHistory()
	h.periods = marks
	h.stages = []func(){h.readSurvey, func() {
		for _, period := range periods {
			sums := reading{step: picture.CoarseRow, quantities: requests | failed | failedAtCallers | timed | seconds, wanted: whole}
			h.readSteps(sums, period.From, period.To, func(step *picture.Step) { hours.Rows.List = appendRow(hours.Rows.List, step) })
			if h.Usage != nil {
				usage = append(usage, h.readUsageRows(rules.TimeRange{From: period.From.Add(picture.CoarseRow), To: period.To}))
			}
		}
	}}
	for p := h.next(); p != nil; p = h.next() {
		results := query(p.request())
		for _, ofQuery := range results {
			if err := resultAt(ofQuery, 0).Err; isTransient(err) {
				return Hours{}, err
			}
		}
		p.learn(results)
	}
	hours.Usage = slices.Concat(usage...)
	return hours, nil
}
