package prometheus

import (
	"hash/maphash"
	"sync"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	// plannedFillPercent of a response's limits leaves room for the series that a rollout adds.
	plannedFillPercent = 70
	// The JSON around a series, around a label, and of a point.
	bytesPerSeries, bytesPerLabel, bytesPerPoint = 40, 6, 30
	// maxSizesPerGeneration is for 10,000 watches. Both generations take about 10 MB.
	maxSizesPerGeneration = 200_000
	// usualSizeWeight makes the usual size of a shape about the mean of its last 32 results.
	usualSizeWeight = 1.0 / 32
)

// resultSizes remembers how large each query's last result was, because one service has ten series and the next thousands.
type resultSizes struct {
	seed maphash.Seed

	mu            sync.Mutex
	recent, older map[uint64]resultSize
}

type resultSize struct{ series, labelBytes float32 }

func newResultSizes() *resultSizes {
	return &resultSizes{seed: maphash.MakeSeed(), recent: map[uint64]resultSize{}}
}

func (r *resultSizes) find(key uint64) (resultSize, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	size, isKnown := r.recent[key]
	if !isKnown {
		size, isKnown = r.older[key]
	}
	return size, isKnown
}

func (r *resultSizes) store(key uint64, size resultSize) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.recent) >= maxSizesPerGeneration {
		r.older, r.recent = r.recent, map[uint64]resultSize{}
	}
	r.recent[key] = size
}

// sizeKey without values stands for the usual member. The past has its own sizes, since it has the series of earlier pods.
func (c *call) sizeKey(shape *promql.Shape, values []string) uint64 {
	var hash maphash.Hash
	hash.SetSeed(c.source.resultSizes.seed)
	maphash.WriteComparable(&hash, shape)
	maphash.WriteComparable(&hash, c.priority)
	for _, value := range values {
		maphash.WriteComparable(&hash, value)
	}
	return hash.Sum64()
}

// estimateFillPercent returns how much of a response's limits the members would use.
func (c *call) estimateFillPercent(shape *promql.Shape, members ...distinctQuery) (percent float64) {
	s := c.source
	for _, member := range members {
		size, isKnown := s.resultSizes.find(c.sizeKey(shape, member.values))
		if !isKnown {
			size, _ = s.resultSizes.find(c.sizeKey(shape, nil))
		}
		bytes := float64(size.labelBytes) + float64(size.series)*float64(bytesPerPoint*c.grid.count)
		percent += 100 * max(float64(size.series)/float64(s.cfg.MaxSeriesPerResponse), bytes/float64(s.cfg.MaxResponseBytes))
	}
	return percent
}

// learnSizes takes a successful answer. The response may have had more series than its members at any one instant.
func (c *call) learnSizes(b batch, results [][]rules.QueryResult, seriesInResponse int) {
	if b.shape == nil {
		return
	}
	total := 0
	for _, ofMember := range results {
		total += len(fullestInstant(ofMember))
	}
	scale := max(1, float32(seriesInResponse)/float32(max(1, total)))
	sizes, usualKey := c.source.resultSizes, c.sizeKey(b.shape, nil)
	usual, hasUsual := sizes.find(usualKey)
	for i, member := range b.members {
		var size resultSize
		if samples := fullestInstant(results[i]); len(samples) > 0 {
			size.series = scale * float32(len(samples))
			size.labelBytes = size.series * float32(estimateLabelBytes(samples[len(samples)/2], member))
		}
		sizes.store(c.sizeKey(b.shape, member.values), size)
		if !hasUsual {
			usual, hasUsual = size, true
		}
		usual.series += usualSizeWeight * (size.series - usual.series)
		usual.labelBytes += usualSizeWeight * (size.labelBytes - usual.labelBytes)
	}
	sizes.store(usualKey, usual)
}

func fullestInstant(results []rules.QueryResult) (samples []rules.Sample) {
	for _, r := range results {
		if len(r.Samples) > len(samples) {
			samples = r.Samples
		}
	}
	return samples
}

// estimateLabelBytes includes the labels that merging adds.
func estimateLabelBytes(sample rules.Sample, member distinctQuery) int {
	bytes := bytesPerSeries
	for name, value := range sample.Labels {
		bytes += len(name) + len(value) + bytesPerLabel
	}
	for _, value := range member.values {
		bytes += len(value) + bytesPerLabel
	}
	return bytes
}
