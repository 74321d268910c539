package replay

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// SplitIntoShorterRows splits rows into shorter ones, so that rules can be evaluated within a row.
//
// It spreads events evenly and bad events in clumps. The clumps are so large that the short rows vary as
// much as the original ones outside of the unhealthy periods. Evenly spread bad events would make the
// baseline look calmer than it was. The result is deterministic.
func (s CountsSeries) SplitIntoShorterRows(step time.Duration, unhealthy []rules.TimeRange) CountsSeries {
	return s.split(step, unhealthy, 0)
}

func (s CountsSeries) split(step time.Duration, unhealthy []rules.TimeRange, seed uint64) CountsSeries {
	if step <= 0 || step >= s.UsualRowDuration {
		return s
	}
	clump := (s.badEventDispersion(unhealthy) + 1) / 2
	fine := CountsSeries{UsualRowDuration: step, Rows: make([]CountsRow, 0, len(s.Rows)*int(s.UsualRowDuration/step))}
	for _, row := range s.Rows {
		fine.Rows = append(fine.Rows, row.splitIntoShorterRows(step, clump, seed)...)
	}
	return fine
}

// badEventDispersion returns the variance of the rows' bad events as a multiple of the binomial variance.
// It is at least 1.
func (s CountsSeries) badEventDispersion(unhealthy []rules.TimeRange) float64 {
	counts := make([]eprocess.Counts, 0, len(s.Rows))
	for _, row := range s.Rows {
		c := eprocess.Counts(row.EventCounts)
		for _, span := range unhealthy {
			if span.From.Before(row.To) && span.To.After(row.From) {
				c = eprocess.MissingCounts
			}
		}
		counts = append(counts, c)
	}
	scale := eprocess.BaselineOptions{StepsPerMinute: float64(time.Minute) / float64(s.UsualRowDuration), MinutesPerRow: s.UsualRowDuration.Minutes(), AddRegressionMargin: func(p float64) float64 { return p }}
	model, ok := eprocess.EstimateBaseline(counts, scale)
	if !ok {
		return 1
	}
	return max(1, model.Dispersion)
}

// splitIntoShorterRows draws geometric clump sizes with the given mean. The parts then have a dispersion of
// 2·clump − 1 (a compound Poisson process).
func (r CountsRow) splitIntoShorterRows(step time.Duration, clump float64, seed uint64) []CountsRow {
	var parts []CountsRow
	for from := r.From; from.Before(r.To); from = from.Add(step) {
		to := from.Add(step)
		if to.After(r.To) {
			to = r.To
		}
		until, since := r.countsBefore(to), r.countsBefore(from)
		parts = append(parts, CountsRow{From: from, To: to, EventCounts: EventCounts{Total: until.Total - since.Total}})
	}
	random := rand.New(rand.NewPCG(uint64(r.From.UnixNano()), seed+uint64(r.Bad))) //nolint:gosec // repeatable, no secret
	for left := r.Bad; left > 0; {
		size := min(left, drawGeometricClumpSize(random, max(clump, r.Bad/maxClumpsPerRow)))
		left -= size
		addBadEventClumpToRowPart(parts, random.IntN(len(parts)), size)
	}
	return parts
}

// drawGeometricClumpSize draws a size of at least 1 with the given mean.
func drawGeometricClumpSize(random *rand.Rand, mean float64) float64 {
	if mean <= 1 {
		return 1
	}
	return 1 + math.Floor(math.Log(1-random.Float64())/math.Log(1-1/mean))
}

// addBadEventClumpToRowPart adds bad events to a part. Those that don't fit go to the next parts.
func addBadEventClumpToRowPart(parts []CountsRow, at int, bad float64) {
	for range parts {
		part := &parts[at%len(parts)]
		room := min(bad, part.Total-part.Bad)
		part.Bad += room
		bad -= room
		at++
	}
}
