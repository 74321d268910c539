package prometheus

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	// minQueriesToMerge leaves the queries of a single watch, for its version and its control, as `explain` shows them.
	minQueriesToMerge = 3
	// maxInstantsPerBatch limits a wide range query: its members times its instants. With a dozen buckets each,
	// the response has about 5 MB.
	maxInstantsPerBatch = 20_000
	// maxRangePerBatch limits the members times how far back they read, such as for the quantile of a day.
	maxRangePerBatch = 1000 * time.Hour
)

// batch is the queries of one request.
type batch struct {
	shape    *promql.Shape
	members  []distinctQuery
	position float64        // of its first member in its group, from 0 to 1
	outcomes *batchOutcomes // of its shape in this call
}

// batchOutcomes tell whether the batches of a shape are too large for the server.
type batchOutcomes struct {
	succeededAtOnce, succeededInParts atomic.Int64
}

// planBatches returns the batches in the order in which they are sent. All queries about a service are sent at about
// the same time, so that its watch needn't wait for the last batch.
func (c *call) planBatches(groups []*shapeGroup) (batches []batch) {
	for _, g := range groups {
		shape, distinct := g.shape, g.sortAndMergeEqual(c.nextEqual)
		if shape == nil {
			batches = appendSingleBatches(batches, nil, distinct)
			continue
		}
		distinct, culprits := c.source.culprits.separate(shape, distinct)
		batches = appendSingleBatches(batches, shape, culprits)
		outcomes := new(batchOutcomes)
		for _, indexes := range shape.GroupMergeable(len(distinct), func(i int) []string { return distinct[i].values }) {
			group := distinct
			if len(indexes) < len(distinct) {
				group = make([]distinctQuery, len(indexes))
				for i, index := range indexes {
					group[i] = distinct[index]
				}
			}
			batches = c.appendWideBatches(batches, shape, group, outcomes)
		}
	}
	// Within a position, the order is the caller's.
	slices.SortFunc(batches, func(a, b batch) int {
		return cmp.Or(cmp.Compare(a.position, b.position), cmp.Compare(a.members[0].index, b.members[0].index))
	})
	return batches
}

func appendSingleBatches(batches []batch, shape *promql.Shape, queries []distinctQuery) []batch {
	for single := range slices.Chunk(queries, 1) {
		batches = append(batches, batch{shape: shape, members: single})
	}
	return batches
}

func (c *call) appendWideBatches(batches []batch, shape *promql.Shape, group []distinctQuery, outcomes *batchOutcomes) []batch {
	if len(group) < minQueriesToMerge {
		return appendSingleBatches(batches, shape, group)
	}
	s := c.source
	most := min(s.cfg.MaxQueriesPerBatch, s.learnedLimits.find(c.sizeLimitKey(shape), maxInstantsPerBatch)/c.grid.count)
	most = min(most, int(maxRangePerBatch/max(shape.LongestRange, time.Minute)))
	room := s.maxQueryBytes() - shape.EmptyBytes()
	maxFill := c.maxFillPercent(shape)
	for first := 0; first < len(group); {
		end, bytes := first+1, shape.EstimateAddedBytes(group[first].values)
		fill := c.estimateFillPercent(shape, group[first])
		for ; end < len(group) && end-first < most; end++ {
			bytes += shape.EstimateAddedBytes(group[end].values)
			fill += c.estimateFillPercent(shape, group[end])
			if bytes > room || fill > maxFill {
				break
			}
		}
		batches = append(batches, batch{shape: shape, members: group[first:end], position: float64(first) / float64(len(group)), outcomes: outcomes})
		first = end
	}
	return batches
}

func (c *call) maxFillPercent(shape *promql.Shape) float64 {
	return float64(c.source.learnedLimits.find(c.fillLimitKey(shape), plannedFillPercent))
}

func (b batch) widen() *promql.WideQuery {
	values := make([][]string, len(b.members))
	for i, m := range b.members {
		values[i] = m.values
	}
	return b.shape.Widen(values)
}

// divide returns up to count parts.
func (b batch) divide(count int) (parts []batch) {
	for members := range slices.Chunk(b.members, (len(b.members)+count-1)/count) {
		parts = append(parts, batch{shape: b.shape, members: members})
	}
	return parts
}
