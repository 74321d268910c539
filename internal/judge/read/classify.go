package read

import (
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// rangeLabel is where VictoriaMetrics' histograms have "low...high".
const rangeLabel = "vmrange"

// classKey is what kind of requests some series count, whoever serves them.
type classKey struct {
	kind    string // the values of the labels that divide them
	status  picture.Status
	also    quantity // what its requests are too, such as failed
	isProbe bool
}

type class struct {
	classKey
	route string
	parts []partName
}

type partName struct {
	division picture.Division
	name     string
	labels   map[string]string
}

// widen returns all that a counter of this class counts: requests with status 500 are failures too.
func (c *class) widen(q quantity) quantity {
	if q == requests {
		return q | c.also
	}
	return q
}

// subset is a selector that is applied here, because its series are among all requests.
type subset struct {
	quantity quantity
	matchers matchers
}

// intake puts the samples of a feed into a table.
type intake struct {
	stream   *stream
	table    *table
	quantity quantity
	// edge is where the feed cuts a native histogram, in seconds; 0: it doesn't.
	edge      float64
	sorter    *sorter
	naming    *naming
	divisions []picture.Division
	// namesProbe is nil if the server tells probes apart.
	namesProbe func(series map[string]string) bool
	isProbe    bool // the server has selected them
	subsets    []subset
}

// slot is where a series goes.
type slot struct {
	hash  uint64
	field field
	err   error
}

func (in *intake) add(one rules.Sample) {
	s := in.findSlot(one.Labels)
	tr := in.table.tracks[s.hash]
	if tr == nil {
		tr = &track{owner: in.findOwner(one.Labels), class: in.findClass(one.Labels), isSum: in.table.detail == byInstance}
		in.table.tracks[s.hash] = tr
		in.table.order = append(in.table.order, tr)
	}
	in.table.samples++
	switch {
	case s.err != nil:
		tr.owner.err = s.err
	case !isAmount(one.Value) && in.quantity != seconds:
		tr.owner.err = rules.NewQueryError(rules.QueryResultNotANumber, "got %v for a count of requests", one.Value)
	case in.table.detail != bySeries && in.edge == 0 && s.field.isCumulative() && slices.Contains(in.stream.layout.unsharedEdges, s.field.bound.High):
	default:
		tr.set(s.field, one.Value)
		if in.quantity == timed && in.edge != 0 {
			tr.set(field{quantity: bucket, bound: picture.Bound{High: in.edge}}, one.Value)
		}
		in.stream.noteExample(in, tr, one)
	}
}

func (in *intake) addStamp(one rules.Sample) {
	if isAmount(one.Value) {
		o := in.findOwner(one.Labels)
		o.newStamp = max(o.newStamp, one.Value)
	}
}

// slotKey is a series by the address of its labels, which is the same at all instants of one answer.
type slotKey struct {
	intake *intake
	labels uintptr
}

func (in *intake) findSlot(series map[string]string) slot {
	known, key := in.stream.slots, slotKey{in, reflect.ValueOf(series).Pointer()}
	if s, isKnown := known[key]; isKnown {
		return s
	}
	s := slot{hash: hashTrack(series), field: field{quantity: in.quantity}}
	if in.isProbe {
		s.hash = ^s.hash
	}
	if in.quantity == bucket && in.edge != 0 {
		s.field.bound.High = in.edge
	} else if in.quantity == bucket {
		s.field, s.err = parseBucket(series, in.stream.unitsPerSecond())
	}
	if known != nil {
		known[key] = s
	}
	return s
}

// parseBucket reads a bucket's label. 1 and 1.0 are the same edge.
func parseBucket(series map[string]string, unitsPerSecond float64) (field, error) {
	if text := series[rangeLabel]; text != "" {
		from, to, _ := strings.Cut(text, "...")
		low, errLow := strconv.ParseFloat(from, 64)
		high, errHigh := strconv.ParseFloat(to, 64)
		if isValid := errLow == nil && errHigh == nil && low <= high; !isValid {
			return field{}, rules.NewQueryError(rules.QueryResultNotANumber, "the bucket %s=%.40q is not valid", rangeLabel, text)
		}
		return field{quantity: bucket, isRange: true, bound: picture.Bound{Low: low / unitsPerSecond, High: high / unitsPerSecond}}, nil
	}
	edge, err := strconv.ParseFloat(series[model.BucketLabel], 64)
	if err != nil || math.IsNaN(edge) {
		return field{}, rules.NewQueryError(rules.QueryResultWrongType, "a bucket has le=%.40q", series[model.BucketLabel])
	}
	return field{quantity: bucket, bound: picture.Bound{High: edge / unitsPerSecond}}, nil
}

func (in *intake) findOwner(series map[string]string) *owner {
	s := in.stream
	id := keyOf(series, s.ownerLabels)
	if known := in.table.owners[id]; known != nil {
		return known
	}
	named := series[s.Selection.VersionLabel]
	o := &owner{id: id, instance: series["instance"], hasNoVersion: named == "" || named == "unknown"}
	if !o.hasNoVersion {
		o.label = named
	}
	if in.sorter != nil {
		o.place = s.placeOf(in.sorter, series)
	}
	in.table.owners[id] = o
	return o
}

func (in *intake) findClass(series map[string]string) *class {
	kind := keyOf(series, in.naming.labelsOf(picture.ByKind))
	key := classKey{kind: kind, status: in.stream.statusOf(series), isProbe: in.isProbe || in.namesProbe != nil && in.namesProbe(series)}
	for _, sub := range in.subsets {
		if sub.matchers.match(series) {
			key.also |= sub.quantity
		}
	}
	if known := in.table.classes[key]; known != nil {
		return known
	}
	c := &class{classKey: key, route: in.naming.nameOf(picture.ByRoute, series)}
	for _, d := range in.divisions {
		part := partName{d, in.naming.nameOf(d, series), map[string]string{}}
		for _, name := range in.naming.labelsOf(d) {
			if series[name] != "" {
				part.labels[name] = series[name]
			}
		}
		c.parts = append(c.parts, part)
	}
	in.table.classes[key] = c
	return c
}
