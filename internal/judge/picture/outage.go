package picture

import (
	"slices"
	"time"
)

// Outage is trouble of the whole service just before a deployment, which no bad version explains. The zero value is none.
type Outage struct {
	From, To time.Time
	HasEnded bool
}

// Length is 0 for none.
func (o Outage) Length() time.Duration { return o.To.Sub(o.From) }

// covers takes the minutes on both sides too, which may have a part of it.
func (o Outage) covers(end time.Time, span time.Duration) bool {
	return o.Length() > 0 && end.After(o.From.Add(-time.Minute)) && end.Add(-span).Before(o.To.Add(time.Minute))
}

// MarkRowsOfOutage leaves the recent steps alone. They still tell the demand, and which instances ran.
func (p *Past) MarkRowsOfOutage() {
	for _, rows := range []Rows{p.Minutes, p.Week} {
		for i := range rows.List {
			if row := &rows.List[i]; p.Outage.covers(row.At, rows.Duration) {
				row.Mark = max(row.Mark, Lingering)
			}
		}
	}
	for _, step := range p.Splits {
		if p.Outage.covers(step.At, CoarseRow) {
			step.Mark = max(step.Mark, Lingering)
		}
	}
}

// UsualSteps are HealthySteps for errors and durations. The last minutes before an Outage stand in for those that it took.
func (p *Past) UsualSteps() []*Step {
	steps := p.HealthySteps()
	usual := slices.DeleteFunc(slices.Clone(steps), func(s *Step) bool { return p.Outage.covers(s.At, 0) })
	if len(usual) == len(steps) {
		return steps
	}
	var earlier []*Step
	for _, row := range slices.Backward(p.Minutes.List) {
		if time.Duration(len(earlier))*p.Minutes.Duration >= min(p.Outage.Length(), 30*time.Minute) {
			break
		}
		if row.Mark.IsHealthy() && row.At.Before(steps[0].At) {
			earlier = append(earlier, &Step{At: row.At, Mark: row.Mark, Whole: Traffic{Counts: row.Counts}})
		}
	}
	slices.Reverse(earlier)
	return append(earlier, usual...)
}
