package daemon

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// registerStateGauges adds the gauges that are read from the daemon at every scrape.
func (m *metrics) registerStateGauges(d *Daemon) {
	gauge := func(name, help string, read func() int) {
		promauto.With(m.registry).NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(read()) })
	}
	gauge("bakewatch_active", "1 if this replica is the leader, 0 if it is a standby or can't write to its store.", func() int {
		if d.isActiveReplica.Load() && d.natsConn.CheckEmbeddedStore() == nil {
			return 1
		}
		return 0
	})
	gauge("bakewatch_lanes_damaged", "Lanes with a journal entry that can't be read.", func() int { return len(d.listLaneDamages()) })
	gauge("bakewatch_watches_asking", "Open watches with a question or a countdown.", func() int {
		return d.countOpenWatches(func(w *watcher.WatchView) bool { return w.Question != nil })
	})
	gauge("bakewatch_watches_blind", "Open watches with a rule that gets no usable answer from Prometheus.", func() int {
		return d.countOpenWatches(func(w *watcher.WatchView) bool {
			return slices.ContainsFunc(w.Evaluations, func(e rules.Evaluation) bool { return e.Verdict == rules.VerdictBlind })
		})
	})
	gauge("bakewatch_watches_behind", "Open watches with a rule that isn't evaluated yet, reads its baseline or catches up.", func() int {
		return d.countOpenWatches(func(w *watcher.WatchView) bool { return slices.ContainsFunc(w.Evaluations, isBehind) })
	})
	gauge("bakewatch_watches_unevaluated", "Open watches with no rule that is up to date.", func() int {
		return d.countOpenWatches(func(w *watcher.WatchView) bool {
			return !slices.ContainsFunc(w.Evaluations, func(e rules.Evaluation) bool { return !isBehind(e) })
		})
	})
}

func isBehind(e rules.Evaluation) bool {
	return e.Verdict == rules.VerdictInconclusive && (e.EvaluatedInstant.IsZero() || e.MaxPower == rules.PowerNone)
}

// countOpenWatches returns 0 on a standby. It doesn't wait for the owner's loop.
func (d *Daemon) countOpenWatches(matches func(*watcher.WatchView) bool) int {
	owner := d.ownerOfAllLanesIfActive.Load()
	if owner == nil {
		return 0
	}
	return owner.CountOpenWatches(matches)
}
