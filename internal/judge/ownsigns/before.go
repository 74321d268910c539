package ownsigns

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// before is the last good half hour before a deployment.
type before struct {
	isKnown  bool
	rates    map[counter]float64 // a minute; without those of 0
	busy     []string            // the metrics that counted other things than failures, sorted
	requests string              // their metric; empty: there is none
	scale    yardstick.Scale
}

func readBefore(from source, of Config, requests string) (*before, error) {
	deployedAt, periods := of.Deployment.OccurredAt, of.Periods
	end := deployedAt.Add(-rules.MaxDeployAnnouncementDelay)
	for !periods.Mark(end, beforeStep).IsHealthy() && deployedAt.Sub(end) < picture.Day {
		end = end.Add(-beforeStep)
	}
	t, err := from.scan(grid{end.Truncate(time.Second), beforeStep, int(beforeSpan / beforeStep)})
	if err != nil {
		return nil, err
	}
	b, failing := &before{requests: requests, rates: map[counter]float64{}}, 0
	for c := range t.counts {
		usual := t.series(c, periods).Usual(yardstick.Share())
		b.isKnown = b.isKnown || usual.IsKnown()
		if usual.Sum > 0 {
			b.rates[c] = usual.Mean()
		}
		switch {
		case c.isFailure && t.total(c).Sum > 0:
			failing++
		case usual.Sum > 0:
			b.busy = append(b.busy, c.metric)
		}
	}
	slices.Sort(b.busy)
	b.scale = newScale(failing)
	return b, nil
}

// newScale is for failures a minute. Its floor grows with the counters that could reach it by chance.
func newScale(counters int) yardstick.Scale {
	s := yardstick.Share()
	s.Floor += math.Log(float64(max(1, counters)))
	s.Chance = func(block yardstick.Level, usual float64) float64 {
		return s.Rise(yardstick.Level{Sum: leastFactor * usual * block.Count, Count: block.Count}, usual)
	}
	s.Say = func(mean, usual float64) string {
		if mean <= usual {
			return "rose"
		}
		return "rose further than from " + quantity.FormatNumber(usual) + " to " + quantity.FormatNumber(mean) + " a minute"
	}
	return s
}

// findWork returns the counter of the work that c's failures are part of: the rest of its metric, one such as jobs_done_total
// for jobs_failed_total, or else the service's requests.
func (b *before) findWork(c counter) counter {
	for stem := c.metric; ; {
		if i, _ := slices.BinarySearch(b.busy, stem); i < len(b.busy) && strings.HasPrefix(b.busy[i], stem) {
			return counter{metric: b.busy[i]}
		}
		cut := strings.LastIndex(strings.TrimSuffix(stem, "_"), "_")
		if cut < 0 {
			return counter{metric: b.requests}
		}
		stem = stem[:cut+1]
	}
}

// expect returns the rate of failures that is no news, because it grows with the work.
func (b *before) expect(c, work counter, workNow yardstick.Level) float64 {
	if b.rates[work] == 0 {
		return b.rates[c]
	}
	return b.rates[c] * max(1, workNow.Mean()/b.rates[work])
}
