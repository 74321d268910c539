package pastcache

import (
	"bytes"
	"reflect"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
)

// What the structs take, with the allocator's rounding. A block pays for its entry too.
const (
	bytesPerBlock  = 400
	bytesPerSeries = 64
)

// block is a query's samples at consecutive instants. It doesn't change once it is in the cache.
type block struct {
	span
	series    []packedSeries
	bytes     int
	expiresAt time.Time
}

type packedSeries struct {
	labels labels.Labels
	points []byte
}

func pack(instants span, results []rules.QueryResult) *block {
	type writer struct {
		pointWriter
		labels labels.Labels
	}
	// Samplers mostly use one map for a series, and its address is much quicker to look up than its content.
	byAddress, byLabels := map[uintptr]*writer{}, map[string]*writer{}
	for i, result := range results {
		for _, sample := range result.Samples {
			address := reflect.ValueOf(sample.Labels).Pointer()
			w := byAddress[address]
			if w == nil {
				set := labels.FromMap(sample.Labels)
				text := string(set.Bytes(nil))
				if byLabels[text] == nil {
					byLabels[text] = &writer{labels: set}
				}
				w = byLabels[text]
				byAddress[address] = w
			}
			w.add(instants.first+int64(i), sample.Value)
		}
	}
	b := &block{span: instants, series: make([]packedSeries, 0, len(byLabels)), bytes: bytesPerBlock}
	for text, w := range byLabels {
		points := bytes.Clone(w.packed)
		b.series = append(b.series, packedSeries{w.labels, points})
		b.bytes += bytesPerSeries + len(text) + cap(points)
	}
	return b
}

// unpacker lets the queries of a request share their label maps, and their results if they have none.
type unpacker struct {
	wanted    span
	empty     []rules.QueryResult
	labelMaps map[string]map[string]string
}

func newUnpacker(wanted span) unpacker {
	return unpacker{wanted, make([]rules.QueryResult, wanted.len()), map[string]map[string]string{}}
}

func (u unpacker) unpack(blocks []*block) []rules.QueryResult {
	var all []packedSeries
	for _, b := range blocks {
		all = append(all, b.series...)
	}
	if len(all) == 0 {
		return u.empty
	}
	slices.SortFunc(all, func(a, b packedSeries) int { return labels.Compare(a.labels, b.labels) })
	results := u.allocate(all)
	for _, series := range all {
		labelMap := u.findLabelMap(series.labels)
		for instant, value := range readPoints(series.points, u.wanted) {
			result := &results[instant-u.wanted.first]
			result.Samples = append(result.Samples, rules.Sample{Labels: labelMap, Value: value})
		}
	}
	return results
}

// allocate makes room for all samples at once.
func (u unpacker) allocate(all []packedSeries) []rules.QueryResult {
	counts, total := make([]int, u.wanted.len()), 0
	for _, series := range all {
		for instant := range readPoints(series.points, u.wanted) {
			counts[instant-u.wanted.first]++
			total++
		}
	}
	results, samples := make([]rules.QueryResult, len(counts)), make([]rules.Sample, total)
	for i, count := range counts {
		if count > 0 {
			results[i].Samples, samples = samples[:0:count], samples[count:]
		}
	}
	return results
}

func (u unpacker) findLabelMap(set labels.Labels) map[string]string {
	text := string(set.Bytes(nil))
	if u.labelMaps[text] == nil && !set.IsEmpty() {
		u.labelMaps[text] = set.Map()
	}
	return u.labelMaps[text]
}
