package picture

import "time"

// WorstUsualMark is Usual, or Starting for a service that is deployed so often that little else is left of its past.
func (p *Past) WorstUsualMark() Mark {
	const enough = 30 * time.Minute
	var served [Bad + 1]time.Duration
	for _, row := range p.Minutes.Last(Day) {
		if row.Requests() > 0 {
			served[row.Mark] += p.Minutes.Duration
		}
	}
	if served[Usual] < min(enough, served[Starting]) {
		return Starting
	}
	return Usual
}
