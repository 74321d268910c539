package releasecost

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxSteadyPeriod is the end of a bake that stands for its steady state. It is at most the second half.
const maxSteadyPeriod = 2 * time.Minute

// reading is taken at the release, and after each interval.
type reading struct {
	age            time.Duration
	server, daemon usage
	tally          // since the release
}

// result is what one release has cost, and how it was judged.
type result struct {
	Release
	bake     time.Duration
	readings []reading
	watch    watcher.WatchView
	blamedBy string // the first rule that led to a ruling
}

func (r result) last() reading { return r.readings[len(r.readings)-1] }

// readingAt returns the last reading up to an age.
func (r result) readingAt(age time.Duration) (found reading) {
	for _, reading := range r.readings {
		if reading.age <= age {
			found = reading
		}
	}
	return found
}

func (r result) serverSeconds() float64 {
	return r.last().server.cpuSeconds - r.readingAt(0).server.cpuSeconds
}

// steadyCost is that of one evaluation.
func (r result) steadyCost() (serverSeconds, queries float64) {
	end := r.readingAt(r.bake)
	start := r.readingAt(end.age - min(end.age/2, maxSteadyPeriod))
	evaluations := float64((end.age - start.age) / interval)
	return (end.server.cpuSeconds - start.server.cpuSeconds) / evaluations, float64(end.queries-start.queries) / evaluations
}

func (r result) outcome() string {
	if r.blamedBy != "" {
		return "blamed-by-" + r.blamedBy
	}
	return cmp.Or(string(r.watch.Outcome), "still-open")
}

func (r result) checkOutcome() error {
	switch {
	case r.isBad && r.blamedBy == "":
		return fmt.Errorf("the bad version %s wasn't blamed: %s", versionName(r.number), r.outcome())
	case !r.isBad && r.outcome() != string(watcher.OutcomePassed):
		return fmt.Errorf("the good version %s didn't pass: %s", versionName(r.number), r.outcome())
	}
	return nil
}

func (r result) describe() string {
	var text strings.Builder
	last := r.last()
	_, queries := r.steadyCost()
	fmt.Fprintf(&text, "release: version=%s bad=%t outcome=%s after_s=%.0f server_cpu_s=%.2f queries=%d queries_per_evaluation=%.1f longest_query_bytes=%d failed_queries=%d own_cpu_s=%.1f own_peak_mb=%.0f server_peak_mb=%.0f\n",
		versionName(r.number), r.isBad, r.outcome(), last.age.Seconds(), r.serverSeconds(), last.queries, queries, last.longestBytes, last.failed,
		last.daemon.cpuSeconds-r.readingAt(0).daemon.cpuSeconds, last.daemon.peakMB, last.server.peakMB)
	for _, e := range r.watch.Evaluations {
		fmt.Fprintf(&text, "  %-12s %-12s %s\n", e.RuleName, e.Verdict, rules.FirstSentenceWithoutPeriod(e.Reason))
	}
	return text.String()
}

// compare extrapolates the short bake of a good version. A bad one counts until it is blamed.
func (r result) compare(to reference) string {
	seconds, watched, basis := r.serverSeconds(), r.last().age, "measured"
	if !r.isBad && r.bake < fullBake {
		each, _ := r.steadyCost()
		seconds += each * float64((fullBake-min(watched, r.bake))/interval)
		watched, basis = fullBake, "extrapolated"
	}
	return fmt.Sprintf("cost: version=%s minutes=%.1f basis=%s server_cpu_s=%.2f times_reference=%.1f\n",
		versionName(r.number), watched.Minutes(), basis, seconds, seconds/to.secondsFor(watched))
}
