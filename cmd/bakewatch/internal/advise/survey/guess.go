package survey

import (
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
)

const (
	// minBusyRate is in events a second. Fewer may be a timer's, and would leave versions unjudged.
	minBusyRate = 0.1
	// maxProbeRate is a little more than what two scrapers and three health checks ask of an instance in a second.
	maxProbeRate = 0.5
	// farBusier is a factor that two counters of the same requests don't differ by.
	farBusier = 10
)

// Guess is what was recognized by its shape. Any part may be empty.
type Guess struct {
	Requests, Errors, Histogram string
	// MoreErrors are further counters of failures beside Errors.
	MoreErrors []string
	// ProgramUp is an exporter's gauge of whether the program behind it runs.
	ProgramUp string
	// OtherRequests also look like the service's work, the best first.
	OtherRequests []string
}

// HasUnit reports whether the name of the histogram tells its unit.
func (g Guess) HasUnit() bool { return shapes.HasUnit.MatchString(g.Histogram) }

// RequestsExcludeErrors is true for a counter of completed jobs beside one of failed jobs, and beside one of refusals.
func (g Guess) RequestsExcludeErrors() bool {
	isOtherMetric := g.Errors != "" && !strings.HasPrefix(g.Errors, g.Requests+"{")
	isLeftOut := splitWords(g.Requests).has(shapes.Words.Successes) || countsRefusals(g.Errors)
	return isOtherMetric && isLeftOut
}

// option is a metric that a guess may choose.
type option struct {
	name, errors string
	moreErrors   []string
	merits       []float64
}

// rankOptions puts the best first, and keeps the order of equals.
func rankOptions(all []option) {
	slices.SortStableFunc(all, func(a, b option) int { return slices.Compare(b.merits, a.merits) })
}

func (v *inventory) guess() (g Guess) {
	if gauges := v.findOthers(shapes.ProgramUp); len(gauges) == 1 && len(v.findOthers(shapes.Exporter)) > 0 {
		g.ProgramUp = gauges[0]
	}
	options := v.rankCounters()
	if len(options) == 0 {
		return g
	}
	g.Requests, g.Errors, g.MoreErrors = options[0].name, options[0].errors, options[0].moreErrors
	g.Histogram = v.guessHistogram(g.Requests)
	for _, o := range options[1:] {
		isCountOfDurations := v.countsDurations(o.name) && (o.errors == "" && g.Errors != "" || o.name == g.Histogram+"_count")
		if !isCountOfDurations {
			g.OtherRequests = append(g.OtherRequests, o.name)
		}
	}
	return g
}

// rankCounters returns those that may count the service's work.
func (v *inventory) rankCounters() (options []option) {
	failures := v.listFailureCounters()
	for _, name := range slices.Sorted(maps.Keys(v.counters)) {
		if o, fits := v.rateCounter(name, failures); fits {
			options = append(options, o)
		}
	}
	v.demoteProbes(options)
	rankOptions(options)
	return options
}

// demoteProbes is for counters without routes. One that probes alone could explain gives way to far busier work.
func (v *inventory) demoteProbes(options []option) {
	var busiest float64
	for _, o := range options {
		w := wordsAfter(v.service, o.name)
		hasResults := o.errors != "" && w.namesWork()
		if hasResults && !w.has(shapes.Words.Admin) {
			busiest = max(busiest, v.counters[o.name].growth())
		}
	}
	for i, o := range options {
		c := v.counters[o.name]
		mayBeProbes := !v.exceedsProbes(c) && busiest > farBusier*c.growth()
		isAdmin := wordsAfter(v.service, o.name).has(shapes.Words.Admin)
		options[i].merits = append(toMerits(!isAdmin, !mayBeProbes), o.merits...)
	}
}

// rateCounter takes a counter with both a status and a name for work, however quiet. With less, it must be busy.
func (v *inventory) rateCounter(name string, failures failureCounters) (_ option, fits bool) {
	c, w := v.counters[name], splitWords(name)
	errors, status := selectErrors(probe.Selector{Metric: name}, c.statuses, guessedStatuses)
	var moreErrors []string
	if found := failures.of(name); errors == "" && len(found) > 0 {
		errors, moreErrors = found[0], found[1:]
	}
	hasErrors, hasDurations := errors != "", v.countsDurations(name)
	isCounter := countsEvents(name) || hasDurations || status.Protocol
	if !isCounter || c.total == 0 || !v.isOwnWork(name, status.Protocol) {
		return option{}, false
	}
	if wordsAfter(v.service, name).has(shapes.Words.Admin) && !v.exceedsProbes(c) {
		return option{}, false
	}
	isSure := status.Protocol || hasErrors && w.namesWork()
	isPossible := hasErrors || hasDurations || w.namesWork()
	countsAll := !w.has(shapes.Words.Successes)
	merits := toMerits(c.growth() > 0, status.Protocol, v.isBusy(c), hasErrors, w.has(shapes.Words.Requests), w.namesWork(), !hasDurations, countsAll)
	size := math.Round(math.Log2(1 + c.growth())) // coarse, so that chance doesn't choose between two that count the same
	isLikely := isPossible && v.isBusy(c)
	return option{name, errors, moreErrors, append(merits, size)}, isSure || isLikely
}

// isBusy gives instances in their first minute the benefit of the doubt.
func (v *inventory) isBusy(c *counter) bool { return c.growth() > minBusyRate*v.span.Seconds() }

// exceedsProbes gives the same benefit.
func (v *inventory) exceedsProbes(c *counter) bool {
	return c.growth() > maxProbeRate*float64(v.instances)*v.span.Seconds()
}

// countsEvents is false for a counter of seconds.
func countsEvents(name string) bool {
	stem, isTotal := strings.CutSuffix(name, "_total")
	return isTotal && !shapes.Durations.MatchString(stem)
}

func (v *inventory) countsDurations(name string) bool {
	histogram, isCount := strings.CutSuffix(name, "_count")
	return isCount && v.others[histogram+"_sum"]
}

func (v *inventory) isOwnWork(name string, hasProtocolStatus bool) bool {
	w, known := wordsAfter(v.service, name), shapes.Words
	switch {
	case isForeign(name), w.has(known.NoWork), w.has(known.Failures):
		return false
	case w.has(known.Outgoing):
		return w.has(known.Serving)
	}
	return hasProtocolStatus || !w.has(known.Internals)
}

// guessHistogram returns the durations of what a counter counts, or else those of other work that keeps coming, or "".
func (v *inventory) guessHistogram(requests string) string {
	var options []option
	counted := splitWords(requests)
	for _, listed := range slices.Sorted(maps.Keys(v.others)) {
		name := strings.TrimSuffix(listed, "_sum")
		w, count := splitWords(name), v.counters[name+"_count"] // a native histogram has none
		isSame := w.subject() == counted.subject()
		isOtherWork := count != nil && v.isBusy(count) && w.namesWork() && v.isOwnWork(name, false) && !wordsAfter(v.service, name).has(shapes.Words.Admin)
		if shapes.Durations.MatchString(name) && (isSame && !w.has(shapes.Words.Failures) || isOtherWork) {
			merits := toMerits(name+"_count" == requests, count != nil, isSame, w.has(shapes.Words.Requests))
			options = append(options, option{name: name, merits: append(merits, float64(w.countShared(counted)))})
		}
	}
	if len(options) == 0 {
		return ""
	}
	rankOptions(options)
	return options[0].name
}
