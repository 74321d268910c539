package read

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// containerPast still shows last night's job. A query for containers reads their whole namespace, so a week would cost too much.
const containerPast = picture.Day + 2*time.Hour

// readUsageRows returns rows that later passes fill. It lets the server join the instances, so each answer is a single series.
func (h *history) readUsageRows(period rules.TimeRange) []picture.UsageRow {
	const step = picture.CoarseRow
	end := floor(period.To, step)
	rows := make([]picture.UsageRow, end.Sub(floor(period.From, step))/step+1)
	begin := end.Add(-time.Duration(len(rows)-1) * step)
	for i := range rows {
		rows[i].At = begin.Add(time.Duration(i) * step)
		rows[i].Mark = h.periods.Mark(rows[i].At, step)
	}

	read := func(operator, expr string, isOfPods bool, set func(*picture.UsageRow, float64)) {
		if expr == "" {
			return
		}
		from, selected := begin, len(h.fleetBefore.processes)*max(1, int(step/h.Interval))
		if isOfPods {
			from = begin.Add(max(0, floor(h.surelyBefore(), step).Sub(begin)-containerPast))
			selected += h.layout.sizes[aboutAnswers].series
		}
		queries := expand(h.join([]feed{{expr: aggregate(operator, nil, expr)}}))
		p := newPass(queries, from, end, step, func(at time.Time, results []rules.QueryResult) {
			if samples := results[0].Samples; len(samples) > 0 && isAmount(samples[0].Value) {
				set(&rows[at.Sub(begin)/step], samples[0].Value)
			}
		})
		p.limit(selected, 1)
		h.passes = append(h.passes, p)
	}
	found := h.layout.usage
	lowest := func(gauge selection) string { return gauge.over("min_over_time", step) }
	read("sum", h.cpuExpr(step), found.cpu == nil, func(r *picture.UsageRow, cores float64) { r.Cores = cores })
	read("avg", h.memoryExpr(lowest), found.memory == nil, func(r *picture.UsageRow, bytes float64) { r.Bytes = bytes })
	read("avg", h.ofProcesses(found.handles, lowest), false, func(r *picture.UsageRow, handles float64) { r.Handles = handles })
	return rows
}
