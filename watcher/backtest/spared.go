package backtest

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Spared is what a rollback would have changed about a bad deployment.
type Spared struct {
	// From is when the rollback would have taken effect, and To when the trouble really ended. From isn't after To.
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	// FailedRequests are those of all versions in that time, above the usual share; nil: UnknownReason says why not.
	FailedRequests *float64 `json:"failed_requests,omitempty"`
	UnknownReason  string   `json:"unknown,omitempty"`
	// IsPartial means that the metrics have a gap, or end before the trouble does.
	IsPartial bool `json:"partial,omitempty"`
	// NeedsPerson means that Bakewatch would only have asked or notified in time. The figures assume a rollback at once.
	NeedsPerson bool `json:"needs_person,omitempty"`
}

// MeasureSpared sets Spared in each result that was caught. It takes those of Replay.
func MeasureSpared(ctx context.Context, c Config, results []Result) {
	for i := range results {
		if results[i].Grade != GradeCaught {
			continue
		}
		spared := c.measureSpared(ctx, c.findTrouble(results, i))
		if ctx.Err() != nil {
			return
		}
		results[i].Spared = &spared
	}
}

func (c Config) measureSpared(ctx context.Context, t trouble) Spared {
	actedAt, takes := t.actedAt(), t.rollbackDuration()
	s := Spared{From: earliest(t.end, actedAt.Add(takes)), To: t.end, IsPartial: t.endedBy == "", NeedsPerson: !actedAt.Equal(t.RollbackDecidedAt)}
	source := t.findSource(picture.Errors)
	if source == nil {
		s.UnknownReason = "The plan counts no failed requests."
		return s
	}
	series := c.readMinutes(ctx, t, source)
	usual, live := series.Between(t.DeployedAt.Add(-usualSpan), t.DeployedAt), series.Between(t.NotifiedAt, t.end)
	if usual.Count == 0 {
		s.UnknownReason = "Its failed requests can't be counted: the hour before has no requests to compare with."
		return s
	}
	if live.FailuresAbove(usual) > 0 {
		s.To = series.EndOfTrouble(t.end, earliest(t.limit, t.end.Add(maxRealRollback)), live.Level(), usual.Level())
		// Bakewatch's rollback would have been no faster than yours.
		s.From = earliest(s.To, actedAt.Add(max(takes, s.To.Sub(t.end))))
	}
	s.countFailures(series.Between(s.From, s.To), usual, t.blamingRule)
	return s
}

func (s *Spared) countFailures(during, usual minuteTotals, blaming rules.RuleSpec) {
	failed := during.FailuresAbove(usual)
	isAboutLife := blaming.WatchesLife() || slices.Contains([]string{"up", "crash"}, blaming.Kind)
	switch {
	case failed > 0:
		s.FailedRequests, s.IsPartial = &failed, s.IsPartial || during.Missing > 0 || isAboutLife
	case isAboutLife:
		s.UnknownReason = "Its metrics don't count requests that are lost or refused."
	case during.Missing > 0:
		s.UnknownReason = "Its failed requests can't be counted: the metrics have a gap."
	default:
		s.FailedRequests = &failed
	}
}

// Title returns such as "About 2,900 failed requests spared" or "Gone 27m sooner".
func (s Spared) Title() string {
	failed, sooner := *cmp.Or(s.FailedRequests, new(0.0)), s.To.Sub(s.From)
	switch {
	case sooner < time.Minute:
		return "Nothing spared"
	case failed == 0 && s.NeedsPerson:
		return "Gone up to " + phrase.Duration(sooner.Round(time.Minute)) + " sooner"
	case failed == 0:
		return "Gone " + phrase.Duration(sooner.Round(time.Minute)) + " sooner"
	}
	bound, round := "About ", math.Round
	if s.NeedsPerson {
		bound = "Up to "
	} else if s.IsPartial {
		bound, round = "At least ", math.Floor
	}
	return bound + formatFailedRequests(roundToTwoDigits(failed, round)) + " spared"
}

// Caveats returns the sentences without which Title would mislead.
func (s Spared) Caveats() (sentences []string) {
	switch {
	case s.To.Sub(s.From) < time.Minute && s.IsPartial:
		return []string{"The history ends before a rollback would have taken effect."}
	case s.To.Sub(s.From) < time.Minute:
		return []string{"You ended it as soon as a rollback would have."}
	case s.FailedRequests == nil:
		sentences = []string{s.UnknownReason}
	case *s.FailedRequests == 0:
		sentences = []string{"No more requests failed than usual."}
	}
	if s.NeedsPerson {
		return slices.Insert(sentences, 0, "Only if a person had rolled back at once.")
	}
	return sentences
}

// String returns the title with its caveats.
func (s Spared) String() string {
	return strings.Join(append([]string{s.Title() + "."}, s.Caveats()...), " ")
}

func formatFailedRequests(count float64) string {
	return quantity.FormatCountWithNoun(count, "failed requests")
}

// roundToTwoDigits claims no more than is known, because the start of the count is only assumed.
func roundToTwoDigits(count float64, round func(float64) float64) float64 {
	unit := math.Pow(10, max(0, math.Floor(math.Log10(count))-1))
	return round(count/unit) * unit
}

// DescribeSpared sums up the failed requests of these deployments, or returns "" if none would have been spared.
func DescribeSpared(results []Result) string {
	var alone, withPeople float64
	for _, r := range results {
		switch s := r.Spared; {
		case s == nil, s.FailedRequests == nil:
		case s.NeedsPerson:
			withPeople += *s.FailedRequests
		default:
			alone += *s.FailedRequests
		}
	}
	alone, withPeople = roundToTwoDigits(alone, math.Round), roundToTwoDigits(withPeople, math.Round)
	switch {
	case alone > 0 && withPeople > 0:
		return "About " + formatFailedRequests(alone) + " spared, and up to " + quantity.FormatNumber(withPeople) + " more if a person had acted at once."
	case alone > 0:
		return "About " + formatFailedRequests(alone) + " spared."
	case withPeople > 0:
		return "Up to " + formatFailedRequests(withPeople) + " spared, if a person had acted at once."
	}
	return ""
}
