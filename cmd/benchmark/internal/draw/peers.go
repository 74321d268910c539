package draw

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/cmd/benchmark/peers"
	"github.com/bakewatch/bakewatch/watcher/replay"
)

// Peer decides in Bakewatch's place. It only rolls back: unlike the real Flagger, it doesn't hold back traffic.
type Peer struct {
	Name         string
	findRollback func(Scrapes) int // its second, or forever
}

// Peers are compared with Settings.
var Peers = []Peer{
	{"flagger-like", newFlagger(documentedLimit, peers.NewDocumentedFlaggerAnalysis(0).FailedChecksToRollBack)},
	{"flagger-like, fast", newFlagger(fastLimit, fastChecks)},
	{"alert", newAlert(peers.DocumentedSustainedThresholdAlert)},
	{"alert, fast", newAlert(peers.SustainedThresholdAlert{MaxBadShare: fastLimit, BadShareWindow: time.Minute, ForDuration: fastChecks * time.Minute})},
	{"oracle", findFirstFailure},
}

const (
	// Flagger's tutorials allow 1% of errors, and 1% of requests above 500ms.
	documentedLimit   = 0.01
	documentedSeconds = 0.5
	// headroom is the least ratio of a limit to the service's usual share, as in the tuned settings of package peers.
	headroom = 4

	// Fewer checks need a higher limit against noise. This one is still below the smallest fault.
	fastChecks = 2
	fastLimit  = 0.03

	defaultBake  = 30 * minute
	peerInterval = scrapeInterval * time.Second
)

// findFirstFailure is the oracle. It knows which versions are bad and from when, and only waits for a scrape with an error.
func findFirstFailure(s Scrapes) int {
	if s.world.fault.name == noFault.name {
		return forever
	}
	for t := evaluationAfter(s.world.onsetAt()); t <= s.world.endsAt(); t += scrapeInterval {
		if s.increase(countErrors, t, scrapeInterval).Bad > 0 {
			return t
		}
	}
	return forever
}

func newFlagger(limit float64, failedChecks int) func(Scrapes) int {
	return func(s Scrapes) int {
		thresholds := s.fitThresholds(limit)
		analysis := peers.FlaggerAnalysis{FailedChecksToRollBack: failedChecks}
		for _, th := range thresholds {
			analysis.MaxBadShareByMetric = append(analysis.MaxBadShareByMetric, th.limit)
		}
		return s.findAlarm(analysis.StartRun(peerInterval), thresholds)
	}
}

func newAlert(alert peers.SustainedThresholdAlert) func(Scrapes) int {
	return func(s Scrapes) int {
		thresholds := s.fitThresholds(alert.MaxBadShare)
		var runs peers.PerMeasureRuns
		for _, th := range thresholds {
			fitted := alert
			fitted.MaxBadShare = th.limit
			runs = append(runs, fitted.StartRun(peerInterval))
		}
		return s.findAlarm(runs, thresholds)
	}
}

type threshold struct {
	count indicator
	limit float64 // a share
}

// fitThresholds raises the limits for errors and latency if the service is usually near them, as its team would.
func (s Scrapes) fitThresholds(limit float64) []threshold {
	bucket := slices.Index(harness.Edges[:], documentedSeconds)
	for headroom*s.usualShare(countSlowerThan(bucket)) > documentedLimit {
		bucket++ // no request is beyond the last
	}
	return []threshold{{countErrors, max(limit, headroom*s.usualShare(countErrors))}, {countSlowerThan(bucket), limit}}
}

// findAlarm begins when the first new instance serves, because Flagger waits for that.
func (s Scrapes) findAlarm(detector replay.RunningDetector, thresholds []threshold) int {
	for t := evaluationAfter(s.world.rollout.firstWorkAt); t <= s.world.endsAt() && !s.hasPassed(t, thresholds); t += scrapeInterval {
		var observations []replay.MeasureObservation
		for _, th := range thresholds {
			observations = append(observations, replay.MeasureObservation{NewVersionCounts: s.increase(th.count, t, scrapeInterval)})
		}
		if detector.ObserveAndCheckAlarm(observations) {
			return t
		}
	}
	return forever
}

// hasPassed lets a breach extend the bake, as Bakewatch does. Otherwise a long `for` would miss late faults.
func (s Scrapes) hasPassed(t int, thresholds []threshold) bool {
	isBreached := func(th threshold) bool {
		share, _ := s.increase(th.count, t, cleanTime).BadShare()
		return share > th.limit
	}
	return t > s.world.rollout.endsAt+defaultBake && !slices.ContainsFunc(thresholds, isBreached)
}
