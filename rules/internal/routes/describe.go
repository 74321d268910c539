package routes

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	maxNamed = 3
	// maxCalmParts keeps the entries of healthy watches small.
	maxCalmParts = 5
)

// shorten makes a label's value one short line. Each channel escapes its own markup.
func shorten(text string) string {
	text = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, text)
	if len(text) > rules.MaxPartNameBytes {
		return strings.ToValidUTF8(text[:rules.MaxPartNameBytes-len("…")], "") + "…"
	}
	return text
}

// Name returns such as "POST /pay" or "tenant=acme".
func (f Finding) Name() string {
	if f.split.Label != "" {
		return f.split.Label + "=" + shorten(f.part.name)
	}
	return shorten(f.part.name)
}

func (s *Split) noun() string {
	if s.Label != "" {
		return "values of " + s.Label
	}
	return "routes"
}

func (s *Split) describeFailure(err error) string {
	if errors.Is(err, picture.ErrTooManyParts) {
		return fmt.Sprintf("There are more than %s %s, so only their sum is judged. Keep IDs out of the label.", quantity.FormatNumber(maxRead), s.noun())
	}
	return "The " + s.noun() + " can't be read, so only their sum is judged. " + rules.DescribeQueryError(err)
}

// Note says what isn't judged by itself; empty: all is.
func (s *Split) Note() string {
	switch {
	case s.note != "", s.judgeConfig == nil:
		return s.note
	case s.isRenamed():
		return "This version has other " + s.noun() + " than the service had, or another label for them, so only their sum is judged."
	case s.oldCount == maxJudged:
		return fmt.Sprintf("Only the %d busiest %s are judged one by one.", maxJudged, s.noun())
	}
	return ""
}

func formatShare(c eprocess.Counts) string { return quantity.Format(c.BadShare(), quantity.UnitRatio) }

func formatCounts(c eprocess.Counts) string {
	return " (" + quantity.FormatNumber(c.Bad) + " of " + quantity.FormatNumber(c.Total) + ")."
}

// shownCounts are from the onset, if the part got worse within the window.
func (f Finding) shownCounts(arm int) eprocess.Counts {
	if !f.isWorse {
		return f.part.counts(arm)
	}
	trouble, hasOnset := course.InWindow(&f.part.window, len(f.part.arms), time.Duration(f.split.Settings.EvaluationInterval))
	if !hasOnset {
		return f.part.counts(arm)
	}
	return eprocess.Counts{Bad: trouble.Arms[arm].Sum, Total: trouble.Arms[arm].Count}
}

func (f Finding) describeSymptom(c eprocess.Counts) string {
	if f.split.isHistogram() {
		return f.Name() + " takes over " + guard.FormatEdge(f.split.edges[f.part.edge]) + " for " + formatShare(c) + " of requests" + formatCounts(c)
	}
	return f.Name() + " fails " + formatShare(c) + formatCounts(c)
}

func (f Finding) describePast() string {
	switch p := f.part; {
	case p.usual == nil && f.newRow().ComparedWith != "":
		return "In the control group: " + formatShare(f.shownCounts(1)) + formatCounts(f.shownCounts(1))
	case p.usual == nil:
		return "It is new, or was rarely called."
	case p.usual.wasEverBad:
		return "Usually: " + formatShare(p.usualCounts()) + "."
	case f.split.isHistogram():
		return "It never did before."
	}
	return "It never failed before."
}

// Describe returns the sentences about the parts that carry the excess, or "" if there are none. The findings are sorted.
func Describe(all []Finding, isProven bool) string {
	worse := carriers(all)
	if len(worse) == 0 {
		return ""
	}
	var sentences []string
	for _, f := range worse[:min(len(worse), maxNamed)] {
		sentences = append(sentences, f.describeSymptom(f.shownCounts(0)), f.describePast())
	}
	first := worse[0]
	if len(worse) > maxNamed {
		sentences = append(sentences, fmt.Sprintf("In all, %d %s are worse.", len(worse), first.split.noun()))
	} else if areOthersFine(all, first.split) && areOthersTelling(all, first) {
		sentences = append(sentences, "All other "+first.split.noun()+" are fine.")
	}
	switch {
	case isProven:
	case first.IsOnHold:
		sentences = append(sentences, first.Name()+" alone is no breach: the control group or other services may have the same regression.")
	case first.MayBeBlip:
		sentences = append(sentences, first.Name()+" alone is no breach yet: this service has recovered from such spikes before.")
	}
	return strings.Join(sentences, " ")
}

// carriers returns the worse parts of the first split in which they stand out.
func carriers(all []Finding) []Finding {
	var tried []*Split
	for _, first := range all {
		if !first.isWorse || slices.Contains(tried, first.split) {
			continue
		}
		tried = append(tried, first.split)
		var worse []Finding
		var excess, requests, otherExcess, otherRequests float64
		for _, f := range all {
			switch {
			case f.split != first.split:
			case f.isWorse:
				worse, excess, requests = append(worse, f), excess+f.part.excess(), requests+f.part.counts(0).Total
			default:
				otherExcess, otherRequests = otherExcess+f.part.excess(), otherRequests+f.part.counts(0).Total
			}
		}
		if standsOut(excess, requests, otherExcess, otherRequests) || slices.ContainsFunc(worse, func(f Finding) bool { return f.EValue >= 2 }) {
			return worse
		}
	}
	return nil
}

// areOthersTelling is false if they have hardly any requests, or are so slow that they may hide the same delay.
func areOthersTelling(all []Finding, worst Finding) bool {
	const minShare = 0.05
	var others, requests float64
	for _, f := range all {
		if f.split != worst.split {
			continue
		}
		requests += f.part.counts(0).Total
		if !f.isWorse {
			others += f.part.counts(0).Total
		}
	}
	return others >= minShare*requests && !worst.isBelowCutoff()
}

func areOthersFine(all []Finding, s *Split) bool {
	var others eprocess.Counts
	expected := 0.0
	for _, f := range all {
		if c := f.part.counts(0); f.split == s && !f.isWorse {
			if c.Bad >= 3 && c.BadShare() > 0.5 && (!s.isHistogram() || f.part.judge != nil) {
				return false
			}
			others, expected = others.Plus(c), expected+c.Total*f.part.baseline.NullShare
		}
	}
	return others.Total > 0 && s.Note() == "" && !isClearlyAbove(others, expected/others.Total)
}

// NewBreakdown returns the table of the sorted findings. It names kinds of errors only if there is trouble.
func NewBreakdown(splits []*Split, all []Finding, c Context) *rules.Breakdown {
	b, size := &rules.Breakdown{JudgedCount: len(all)}, maxCalmParts
	for _, s := range splits {
		b.Note = cmp.Or(b.Note, s.Note())
	}
	if worse := carriers(all); len(worse) > 0 {
		parts := make([]*part, len(worse))
		for i, f := range worse {
			parts[i] = f.part
		}
		size, b.ErrorKinds = rules.MaxBreakdownParts, worse[0].split.listKinds(parts)
	} else if s := splits[0]; c.IsSuspicious {
		size, b.ErrorKinds = rules.MaxBreakdownParts, s.listKinds(append(slices.Clip(s.parts), &s.rest))
	}
	for _, f := range all[:min(len(all), size)] {
		b.Parts = append(b.Parts, f.newRow())
	}
	if b.Parts == nil && b.ErrorKinds == nil && b.Note == "" {
		return nil
	}
	return b
}

func (f Finding) newRow() rules.Part {
	p, now, old := f.part, f.shownCounts(0), f.part.usualCounts()
	row := rules.Part{Label: f.split.Label, Name: shorten(p.name), BadEvents: now.Bad, TotalEvents: now.Total, IsWorse: f.isWorse}
	if len(p.arms) > 1 && f.shownCounts(1).Total >= max(10, row.TotalEvents/20) {
		row.ComparedWith, old = f.split.Controls[0], f.shownCounts(1)
	} else if p.usual != nil {
		row.ComparedWith = rules.ControlBeforeDeployment
	}
	row.OldBadEvents, row.OldTotalEvents = old.Bad, old.Total
	return row
}

// listKinds counts since the deployment, and leaves out those with less than a tenth of the commonest.
func (s *Split) listKinds(parts []*part) (kinds []rules.ErrorKind) {
	counts := map[picture.Status]float64{}
	for _, p := range parts {
		for k, count := range p.kinds {
			counts[k] += count
		}
	}
	knowsAll, sorted := len(s.usuals) > 0 && len(s.oldKinds) < maxRead, sortKinds(counts)
	for _, k := range sorted[:min(len(sorted), maxNamed)] {
		if k.Name != "" && 10*counts[k] >= counts[sorted[0]] {
			kinds = append(kinds, rules.ErrorKind{Label: k.Label, Name: shorten(k.Name), BadEvents: counts[k], IsNew: knowsAll && !s.oldKinds[k]})
		}
	}
	return kinds
}

// DescribeKinds returns such as "The errors are TimeoutException (new) and status 500."
func DescribeKinds(kinds []rules.ErrorKind) string {
	if len(kinds) == 0 {
		return ""
	}
	names := make([]string, len(kinds))
	for i, k := range kinds {
		switch names[i] = k.Name; {
		case strings.Contains(k.Label, "rpc"):
			names[i] = "gRPC status " + k.Name
		case !slices.Contains(picture.ExceptionLabels(), k.Label), unicode.IsDigit(rune(k.Name[0])):
			names[i] = "status " + k.Name
		}
		if k.IsNew {
			names[i] += " (new)"
		}
	}
	return "The errors are " + rules.JoinAnd(names) + "."
}
