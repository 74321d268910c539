package promql

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
)

// WideSeries is a series in the result of a wide query.
type WideSeries struct {
	Labels []labels.Label
	Points []WidePoint
}

// WidePoint is a value at one of the instants of a query, which are numbered from 0.
type WidePoint struct {
	Instant int
	Value   float64
}

// assignedSeries is a series with the labels of the original queries, and the members that it belongs to.
type assignedSeries struct {
	branch  int
	members []int
	labels  map[string]string
	points  []WidePoint
}

var assignedSeriesPool = sync.Pool{New: func() any { return new([]assignedSeries) }}

// Split returns what each member returns at each instant, if it is sent alone. Samples share their labels, and members
// without samples share their results.
func (w *WideQuery) Split(series []WideSeries, instants int) ([][]rules.QueryResult, *rules.QueryError) {
	buffer, _ := assignedSeriesPool.Get().(*[]assignedSeries)
	defer assignedSeriesPool.Put(buffer)
	*buffer = slices.Grow((*buffer)[:0], len(series))
	assigned, failed := w.assignSeriesToMembers(*buffer, series)
	if failed != nil {
		return nil, failed
	}
	defer clear(assigned)
	if len(assigned) == 0 {
		return slices.Repeat([][]rules.QueryResult{make([]rules.QueryResult, instants)}, len(w.members)), nil
	}
	results := allocateResults(assigned, len(w.members), instants)
	var earlier []int32 // how many samples are from earlier branches; nil in the first
	for i, s := range assigned {
		if i > 0 && s.branch != assigned[i-1].branch {
			earlier = make([]int32, len(w.members)*instants)
			for j := range earlier {
				earlier[j] = int32(len(results[j/instants][j%instants].Samples)) //nolint:gosec // a response is far smaller
			}
		}
		hidesSeries := func(other rules.Sample) bool { return areLabelsEqualExceptName(other.Labels, s.labels) }
		for _, member := range s.members {
			for _, p := range s.points {
				if cell := &results[member][p.Instant]; earlier == nil || !slices.ContainsFunc(cell.Samples[:earlier[member*instants+p.Instant]], hidesSeries) {
					cell.Samples = append(cell.Samples, rules.Sample{Labels: s.labels, Value: p.Value})
				}
			}
		}
	}
	return results, nil
}

// allocateResults makes room for all samples at once.
func allocateResults(assigned []assignedSeries, members, instants int) [][]rules.QueryResult {
	counts, total := make([]int32, members*instants), 0
	for _, s := range assigned {
		for _, member := range s.members {
			for _, p := range s.points {
				counts[member*instants+p.Instant]++
			}
			total += len(s.points)
		}
	}
	hasSamples := func(member int) bool { return slices.Max(counts[member*instants:][:instants]) > 0 }
	rows := 1 // for all members without samples
	for member := range members {
		if hasSamples(member) {
			rows++
		}
	}
	results, cells, samples := make([][]rules.QueryResult, members), make([]rules.QueryResult, rows*instants), make([]rules.Sample, total)
	empty, cells := cells[:instants:instants], cells[instants:]
	for member := range results {
		if results[member] = empty; hasSamples(member) {
			results[member], cells = cells[:instants:instants], cells[instants:]
			for i, count := range counts[member*instants:][:instants] {
				results[member][i].Samples, samples = samples[:0:count], samples[count:]
			}
		}
	}
	return results
}

// assignSeriesToMembers appends the series by branch. It leaves out combinations of values that no member has.
func (w *WideQuery) assignSeriesToMembers(assigned []assignedSeries, series []WideSeries) ([]assignedSeries, *rules.QueryError) {
	indexes := make([]*memberIndex, len(w.shape.branches))
	sharedLabels := sharedLabelMaps{mapsByText: map[string]map[string]string{}}
	values := make([]string, len(w.shape.slots))
	for _, s := range series {
		branch := len(w.shape.branches) - 1
		if text := findLabelValue(s.Labels, branchLabel); text != "" {
			number, err := strconv.Atoi(text)
			if err != nil || number < 0 || number >= branch {
				return nil, rules.NewQueryError(rules.QueryResultWrongType, "a series has %s=%q", branchLabel, text)
			}
			branch = number
		}
		states := w.shape.branches[branch]
		if indexes[branch] == nil {
			indexes[branch] = w.newMemberIndex(states)
		}
		for _, i := range indexes[branch].keySlots {
			if values[i] = findLabelValue(s.Labels, w.shape.slots[i].label); values[i] == "" {
				return nil, rules.NewQueryError(rules.QueryResultWrongType, "a series has no label %s", w.shape.slots[i].label)
			}
		}
		if members := indexes[branch].findMembers(values); len(members) > 0 {
			assigned = append(assigned, assignedSeries{branch, members, sharedLabels.findOriginalLabels(s.Labels, states), s.Points})
		}
	}
	slices.SortStableFunc(assigned, func(a, b assignedSeries) int { return cmp.Compare(a.branch, b.branch) })
	return assigned, nil
}

// memberIndex finds members by the keys that the series of a branch have.
type memberIndex struct {
	members  [][]string
	keySlots []int
	sorted   []int // by these keys
}

func (w *WideQuery) newMemberIndex(states keyStates) *memberIndex {
	x := &memberIndex{members: w.members, sorted: make([]int, len(w.members))}
	for i, slot := range w.shape.slots {
		if slot.role == keySlot && states[slot.label] != keyAbsent {
			x.keySlots = append(x.keySlots, i)
		}
	}
	for i := range x.sorted {
		x.sorted[i] = i
	}
	slices.SortFunc(x.sorted, func(a, b int) int { return x.compareKeys(a, x.members[b]) })
	return x
}

func (x *memberIndex) compareKeys(member int, values []string) int {
	for _, i := range x.keySlots {
		if order := strings.Compare(x.members[member][i], values[i]); order != 0 {
			return order
		}
	}
	return 0
}

func (x *memberIndex) findMembers(values []string) []int {
	first, _ := slices.BinarySearchFunc(x.sorted, values, x.compareKeys)
	end := first
	for end < len(x.sorted) && x.compareKeys(x.sorted[end], values) == 0 {
		end++
	}
	return x.sorted[first:end]
}

func findLabelValue(all []labels.Label, name string) string {
	for _, l := range all {
		if l.Name == name {
			return l.Value
		}
	}
	return ""
}

// sharedLabelMaps saves a map for each bucket of each service.
type sharedLabelMaps struct {
	mapsByText map[string]map[string]string
	text       []byte
	kept       []labels.Label
}

func (s *sharedLabelMaps) findOriginalLabels(all []labels.Label, states keyStates) map[string]string {
	s.text, s.kept = s.text[:0], s.kept[:0]
	hasKey := false // then hardly any other series has the same
	for _, l := range all {
		if state := states[l.Name]; l.Name != branchLabel && state != keyAdded {
			s.kept, hasKey = append(s.kept, l), hasKey || state == keyOriginal
			s.text = append(append(append(append(s.text, l.Name...), model.SeparatorByte), l.Value...), model.SeparatorByte)
		}
	}
	found, known := s.mapsByText[string(s.text)]
	if known || len(s.kept) == 0 {
		return found
	}
	found = make(map[string]string, len(s.kept))
	for _, l := range s.kept {
		found[l.Name] = l.Value
	}
	if !hasKey {
		s.mapsByText[string(s.text)] = found
	}
	return found
}

func areLabelsEqualExceptName(a, b map[string]string) bool {
	isPartOf := func(part, whole map[string]string) bool {
		for name, value := range part {
			if name != model.MetricNameLabel && whole[name] != value {
				return false
			}
		}
		return true
	}
	return isPartOf(a, b) && isPartOf(b, a)
}
