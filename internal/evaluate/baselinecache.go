package evaluate

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
)

// Baselines holds query results from before deployments, shared by all rules that need the same
// ones. It lives in memory only. The zero value is empty.
type Baselines struct {
	ofMinutes, ofDays pool
	advancedAt        time.Time
	// finishedWithoutDaysAt is when the last group was done, if its service had no days to read.
	finishedWithoutDaysAt time.Time
}

// maxLookBack tells the minutes that plain limits read from the days of other rules.
const maxLookBack = 2 * time.Hour

func (b *Baselines) poolOf(f *Progress) *pool {
	r := f.learning.Request
	if f.Group != nil && f.Group.Depth < read.WholePast || f.Group == nil && r.IsOptional() && r.To.Sub(r.From) <= maxLookBack {
		return &b.ofMinutes
	}
	return &b.ofDays
}

// Size returns the size of the cache, including results that are still to come.
func (b *Baselines) Size() int { return b.ofMinutes.size() + b.ofDays.size() }

// pool has room for some requests at a time.
type pool struct {
	seriesByKey map[baselineKey]*pastSeries
	// finishingQueue has the pictures that hold days. They go first, so that their memory is free before others read days.
	finishingQueue baselineQueue
	// urgentQueue has the requests of plain limits, and of rules that hold long results in memory.
	urgentQueue, otherQueue baselineQueue
	waitingRules            []*Progress // those that have their series
	lastEvictionAt          time.Time
}

const (
	// maxCachedBaselineInstants limits the memory: an instant takes about 60 bytes if its query returns one
	// series. Results that a rule waits for are never evicted, so rules wait for their turn.
	maxCachedBaselineInstants = 500_000
	// maxIdleBaselineInstants is what stays when no rule waits: a week of one watch.
	maxIdleBaselineInstants = 100_000
	// maxIdleBaselineSeries is for those of a single instant, which take about 1 kB each.
	maxIdleBaselineSeries = 200
	// unusedBaselineTTL is how long results are kept for the next watch.
	unusedBaselineTTL = time.Hour
	// maxInstantsPerBaselineRequest is the size of one request: a week of minutes takes six. If the server
	// can't cope, requests shrink down to minInstantsPerBaselineRequest.
	maxInstantsPerBaselineRequest = 2000
	minInstantsPerBaselineRequest = 50
	// maxInstantsOfShortRequest tells minutes from days.
	maxInstantsOfShortRequest = 250
	// maxReadingGroups limits how many pictures hold their past at once. Half an hour takes at least 150 kB.
	maxReadingGroups = 100
	// maxGroupsWithDays is for those of them that have come to their days, which take megabytes. Fewer would share fewer queries.
	maxGroupsWithDays = 12
	// samplesPerInstant take as much memory as an instant with one.
	samplesPerInstant = 4
	// instantsPerSeries take as much memory as its labels do, in all their copies between the server and the reader.
	instantsPerSeries = 30
	// maxWeightOfLabels keeps a large service from waiting for an empty pool.
	maxWeightOfLabels = maxCachedBaselineInstants / 4
)

// weightOfQuery returns the memory that one query of the rule's request takes, in instants.
func (f *Progress) weightOfQuery() int {
	r := f.learning.Request
	if f.Group == nil {
		return r.InstantCount()
	}
	// The other answers have about as many samples together as the largest.
	series := 2 * f.Group.Reader.ExpectedSeries()
	ofSamples := r.InstantCount() * series / samplesPerInstant
	ofLabels := min(series*instantsPerSeries, maxWeightOfLabels)
	atOnce := maxReadingGroups
	if f.learning.readsDays {
		atOnce = maxGroupsWithDays
	}
	return max(r.InstantCount()*len(r.Queries)+ofSamples+ofLabels, maxCachedBaselineInstants/atOnce) / len(r.Queries)
}

func (p *pool) addToQueue(f *Progress) {
	r := f.learning
	r.isQueued = true
	switch {
	case r.holdsDays:
		p.finishingQueue.add(f)
	case r.holdsLongResults, f.Group == nil && r.Request.IsOptional() && !r.isRequestLong():
		p.urgentQueue.add(f)
	default:
		p.otherQueue.add(f)
	}
}

func (r *learning) isRequestLong() bool {
	return r.Request.InstantCount() > maxInstantsOfShortRequest
}

// releaseSeries ends the wait of a rule. The series stay in the cache for others.
func (r *learning) releaseSeries() {
	for _, series := range r.requestedSeries {
		series.waitingRuleCount--
	}
	r.requestedSeries = nil
}

func (r *pastSeries) isUnused() bool { return r.waitingRuleCount == 0 && !r.isQueryRunning }

// dropRulesNoLongerWaiting removes rules that have their results or whose watch is over.
func (p *pool) dropRulesNoLongerWaiting() {
	p.waitingRules = slices.DeleteFunc(p.waitingRules, func(f *Progress) bool {
		r := f.learning
		if r != nil && !f.Watch.IsCurrent() {
			r.releaseSeries()
		}
		return r == nil || r.requestedSeries == nil
	})
}

// evictUnused deletes results that no rule waits for, oldest first, once they expire or the cache
// is full.
func (p *pool) evictUnused(now time.Time) {
	var unused []*pastSeries
	for _, r := range p.seriesByKey {
		if r.isUnused() && r.isSingleUse && len(r.results) == r.requestedInstantCount {
			delete(p.seriesByKey, r.key)
		} else if r.isUnused() {
			unused = append(unused, r)
		}
	}
	slices.SortFunc(unused, func(a, b *pastSeries) int { return a.lastUsedAt.Compare(b.lastUsedAt) })
	size, isIdle := p.size(), len(p.waitingRules) == 0
	for _, r := range unused {
		isFull := size > maxCachedBaselineInstants || isIdle && (size > maxIdleBaselineInstants || len(p.seriesByKey) > maxIdleBaselineSeries)
		if !isFull && now.Sub(r.lastUsedAt) < unusedBaselineTTL {
			break
		}
		size -= r.weight
		delete(p.seriesByKey, r.key)
	}
	if isIdle {
		p.seriesByKey, p.waitingRules = maps.Collect(maps.All(p.seriesByKey)), nil // neither shrinks by itself
	}
	p.lastEvictionAt = now
}

func (p *pool) size() (instants int) {
	for _, r := range p.seriesByKey {
		instants += r.weight
	}
	return instants
}

// reserveSeriesForQueuedRules gives queued rules their entries in the cache while there is room. Unused entries count
// as room. The only rule always gets its entries, however large.
func (p *pool) reserveSeriesForQueuedRules(now time.Time) (hasReserved bool) {
	if len(p.finishingQueue.groups)+len(p.urgentQueue.groups)+len(p.otherQueue.groups) == 0 {
		return false
	}
	room := maxCachedBaselineInstants
	for _, r := range p.seriesByKey {
		if !r.isUnused() {
			room -= r.weight
		}
	}
	reserve := func(f *Progress) bool {
		if !f.Watch.IsCurrent() {
			return true
		}
		r := f.learning
		keys := make([]baselineKey, len(r.Request.Queries))
		for i, q := range r.Request.Queries {
			if keys[i] = newBaselineKey(q, r.Request); p.seriesByKey[keys[i]] == nil || p.seriesByKey[keys[i]].isUnused() {
				room -= f.weightOfQuery()
			}
		}
		if room < 0 && len(p.waitingRules) > 0 {
			return false
		}
		r.requestedSeries = make([]*pastSeries, len(keys))
		for i, key := range keys {
			r.requestedSeries[i] = p.findOrCreateSeries(key, r.Request.Queries[i], r.Request, now)
			r.requestedSeries[i].weight, r.requestedSeries[i].isSingleUse = f.weightOfQuery(), f.Group != nil
		}
		p.waitingRules, hasReserved = append(p.waitingRules, f), true
		return true
	}
	// If every bit of room were filled at once, rules would start one by one, and share no request.
	isWorthBeginning := func(instantCount int) bool {
		return room >= min(instantCount, maxCachedBaselineInstants*3/4) || len(p.waitingRules) == 0
	}
	for _, queue := range []*baselineQueue{&p.finishingQueue, &p.urgentQueue, &p.otherQueue} {
		isEmpty := queue.removeWhile(isWorthBeginning, reserve)
		if !isEmpty {
			break
		}
	}
	return hasReserved
}

func (p *pool) findOrCreateSeries(key baselineKey, q rules.Query, over rules.BaselineRequest, now time.Time) *pastSeries {
	r := p.seriesByKey[key]
	if p.seriesByKey == nil {
		p.seriesByKey = map[baselineKey]*pastSeries{}
	}
	if r == nil || r.hasRefusal { // those who wait for that one keep it
		r = &pastSeries{key: key, query: q, from: over.From, step: over.Step, requestedInstantCount: over.InstantCount(), nextQueryInstantCount: maxInstantsPerBaselineRequest}
		p.seriesByKey[key] = r
	}
	r.lastUsedAt, r.lastRequestError = now, nil // a new waiter retries after a failure
	r.waitingRuleCount++
	return r
}

// groupDueQueriesAndMarkRunning returns the requests to send now. Queries for the same instants share one.
func (p *pool) groupDueQueriesAndMarkRunning() map[Batch][]*pastSeries {
	requests := map[Batch][]*pastSeries{}
	for _, f := range p.waitingRules {
		for _, r := range f.learning.requestedSeries {
			left := r.requestedInstantCount - len(r.results)
			if r.isQueryRunning || r.lastRequestError != nil || left == 0 {
				continue
			}
			r.isQueryRunning = true
			from := r.from.Add(time.Duration(len(r.results)) * r.step)
			to := from.Add(time.Duration(min(r.nextQueryInstantCount, left)-1) * r.step)
			b := Batch{Prometheus: r.query.PrometheusName, From: from, To: to, Step: r.step, Timeout: rangeQueryTimeout}
			requests[b] = append(requests[b], r)
		}
	}
	return requests
}
