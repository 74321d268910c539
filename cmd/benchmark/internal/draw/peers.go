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
	{"flagger-like", newFlagger(documentedLimit, documentedFlagger)},
	{"flagger-like, whole bake", newBakingFlagger(documentedLimit, documentedFlagger)},
	{"flagger-like, fast", newFlagger(fastLimit, fastFlagger)},
	{"flagger-like, fast, whole bake", newBakingFlagger(fastLimit, fastFlagger)},
	{"alert", newAlert(peers.DocumentedSustainedThresholdAlert)},
	{"alert, fast", newAlert(peers.SustainedThresholdAlert{MaxBadShare: fastLimit, BadShareWindow: time.Minute, ForDuration: fastChecks * time.Minute})},
	{"oracle", findFirstFailure},
}

var (
	documentedFlagger = peers.NewDocumentedFlaggerAnalysis(0)
	fastFlagger       = peers.FlaggerAnalysis{FailedChecksToRollBack: fastChecks, PassedChecksToPromote: fastIterations}
)

const (
	// Flagger's tutorials allow 1% of errors, and 1% of requests above 500ms.
	documentedLimit   = 0.01
	documentedSeconds = 0.5
	// headroom is the least ratio of a limit to the service's usual share, as in the tuned settings of package peers.
	headroom = 4

	// Fewer checks need a higher limit against noise. This one is still below the smallest fault.
	fastChecks = 2
	fastLimit  = 0.03
	// Flagger's examples with a threshold of 2 have so many.
	fastIterations = 10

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

func newFlagger(limit float64, analysis peers.FlaggerAnalysis) func(Scrapes) int {
	return func(s Scrapes) int { return s.runFlagger(limit, analysis) }
}

// newBakingFlagger has enough iterations to last until Bakewatch's bake ends. So it meets the same late faults and outages.
func newBakingFlagger(limit float64, analysis peers.FlaggerAnalysis) func(Scrapes) int {
	return func(s Scrapes) int {
		length := s.bakeEndsAt() - s.world.rollout.firstWorkAt
		baking := analysis
		baking.PassedChecksToPromote = (length + minute - 1) / minute
		return s.runFlagger(limit, baking)
	}
}

func (s Scrapes) runFlagger(limit float64, analysis peers.FlaggerAnalysis) int {
	thresholds := s.fitThresholds(limit)
	for _, th := range thresholds {
		analysis.MaxBadShareByMetric = append(analysis.MaxBadShareByMetric, th.limit)
	}
	return s.findAlarm(analysis.StartRun(peerInterval), thresholds, s.world.endsAt()) // it stops by itself at the promotion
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
		return s.findAlarm(runs, thresholds, s.findLastEvaluation(thresholds))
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
func (s Scrapes) findAlarm(detector replay.RunningDetector, thresholds []threshold, until int) int {
	for t := evaluationAfter(s.world.rollout.firstWorkAt); t <= until; t += scrapeInterval {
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

func (s Scrapes) bakeEndsAt() int { return s.world.rollout.endsAt + defaultBake }

// findLastEvaluation lets a breach extend the bake, as Bakewatch does. Otherwise a long `for` would miss late faults.
func (s Scrapes) findLastEvaluation(thresholds []threshold) int {
	for t := evaluationAfter(s.bakeEndsAt()); t <= s.world.endsAt(); t += scrapeInterval {
		if !s.isBreached(t, thresholds) {
			return t - scrapeInterval
		}
	}
	return s.world.endsAt()
}

func (s Scrapes) isBreached(t int, thresholds []threshold) bool {
	return slices.ContainsFunc(thresholds, func(th threshold) bool {
		share, _ := s.increase(th.count, t, cleanTime).BadShare()
		return share > th.limit
	})
}
