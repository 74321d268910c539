package routes

import (
	"errors"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/internal/shift"
)

// maxEdges is for the cutoffs of the sum's tests, and two for routes that are much faster or slower.
const maxEdges = 6

// sample is what one arm counted in one period. The zero value is missing.
type sample struct {
	byName  map[string]*tally
	names   []string // sorted, so that sums come out alike after a restart
	hasEdge [maxEdges]bool
}

type tally struct {
	labels map[string]string
	total  float64
	bad    [maxEdges]float64
	kinds  map[kind]float64
}

// kind is a status or an exception.
type kind struct{ label, name string }

func (s sample) counts(name string, edge int) eprocess.Counts {
	if !s.hasEdge[edge] {
		return eprocess.MissingCounts
	}
	if t := s.byName[name]; t != nil {
		return eprocess.Counts{Total: t.total, Bad: min(t.total, max(0, math.Round(t.bad[edge])))}
	}
	return eprocess.Counts{}
}

func (s sample) sum(edge int) (sum eprocess.Counts) {
	for _, name := range s.names {
		sum = sum.Plus(s.counts(name, edge))
	}
	return sum
}

var errTooMany = errors.New("too many values")

func checkResults(got []rules.QueryResult) error {
	for _, r := range got {
		switch {
		case r.Err != nil:
			return r.Err
		case len(r.Samples) >= maxSamples:
			return errTooMany
		case slices.ContainsFunc(r.Samples, func(s rules.Sample) bool { return !(s.Value > -0.5 && s.Value < 1e15) }):
			// The correction for relabeled series is negative, and has no route.
			return rules.NewQueryError(rules.QueryResultNotANumber, "a count is negative or not a number")
		}
	}
	return nil
}

// read takes the results of countQueries.
func (s *Split) read(got []rules.QueryResult, nameOf func(labels map[string]string) string) (sample, error) {
	if len(got) != s.queriesPerArm() {
		return sample{}, rules.NewQueryError(rules.QueryResultWrongType, "%d results for %d queries", len(got), s.queriesPerArm())
	}
	if err := checkResults(got); err != nil {
		return sample{}, err
	}
	found, isClassic := sample{byName: map[string]*tally{}}, s.isClassic()
	for i, r := range got {
		if isClassic && i > 0 {
			break
		}
		for _, one := range r.Samples {
			name := nameOf(one.Labels)
			if found.byName[name] == nil {
				found.byName[name] = &tally{labels: one.Labels}
			}
			s.addToTally(found.byName[name], i, one)
		}
	}
	if len(found.byName) > maxRead {
		return sample{}, errTooMany
	}
	for i, e := range s.edges {
		found.hasEdge[i] = !isClassic || slices.Contains(sharedBuckets(got[1].Samples), e.le)
	}
	found.names = slices.Sorted(maps.Keys(found.byName))
	return found, nil
}

func (s *Split) addToTally(t *tally, query int, one rules.Sample) {
	switch le := one.Labels["le"]; {
	case s.hasRanges:
		b, _ := shift.ReadRanges([]rules.Sample{one}, s.UnitsPerSecond) // the sum reports an invalid one
		t.total += b.Total()
		for i, e := range s.edges {
			t.bad[i] += b.SurelyAbove(e.seconds)
		}
	case query == 0 && (le == "" || le == "+Inf"):
		if t.total += one.Value; s.isHistogram() {
			for i := range t.bad {
				t.bad[i] += one.Value
			}
		}
	case s.isNative:
		t.bad[query-1] -= one.Value
	case s.isHistogram():
		if i := findEdge(s.edges, le); i >= 0 {
			t.bad[i] -= one.Value
		}
	default:
		if t.bad[0] += one.Value; t.kinds == nil {
			t.kinds = map[kind]float64{}
		}
		t.kinds[kindOf(one.Labels)] += one.Value
	}
}

func kindOf(labels map[string]string) kind {
	for _, label := range kindLabels {
		if name := labels[label]; name != "" && !slices.Contains([]string{"none", "0", "ok", "true", "false"}, strings.ToLower(name)) {
			return kind{label, shorten(name)}
		}
	}
	return kind{}
}

// unmatched is what libraries write, in any case, for a request that has no route.
var unmatched = []string{"unknown", "not_found", "notfound", "redirection", "none", "unmatched", "<unmatched>", "other", "_other", "<unnamed view>", "/**", "/*", "*", "404"}

func (s *Split) labels() []string {
	if s.Label != "" {
		return []string{s.Label}
	}
	return slices.Concat(s.methodLabels, s.routeLabels, s.actionLabels)
}

// nameOf returns such as "POST /pay", or "" for an unmatched request. It leaves out the labels' names, so that a route stays
// the same if a version moves it to another route label.
func (s *Split) nameOf(labels map[string]string) string {
	if s.Label != "" {
		return labels[s.Label]
	}
	name := joinValues(labels, s.routeLabels)
	if name == "" || slices.ContainsFunc(unmatched, func(u string) bool { return strings.EqualFold(u, name) }) {
		return ""
	}
	if method := joinValues(labels, s.methodLabels); method != "" && !strings.HasPrefix(name, strings.ToUpper(method)+" ") {
		name = strings.ToUpper(method) + " " + name
	}
	if action := joinValues(labels, s.actionLabels); action != "" {
		name += "/" + action
	}
	return name
}

func joinValues(labels map[string]string, names []string) (text string) {
	for _, name := range names {
		switch value := labels[name]; {
		case text == "":
			text = value
		case value != "" && value != text:
			text += " " + value
		}
	}
	return text
}
