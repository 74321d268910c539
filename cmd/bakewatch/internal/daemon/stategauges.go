package daemon

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/bakewatch/bakewatch/watcher/loop"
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
	gauge("bakewatch_watches_asking", "Open watches with a question or a countdown.", func() int { return d.countOpenWatches().Asking })
	gauge("bakewatch_watches_blind", "Open watches with a rule that gets no usable answer from Prometheus.", func() int { return d.countOpenWatches().Blind })
	gauge("bakewatch_watches_behind", "Open watches with a rule that isn't evaluated yet, reads its baseline or catches up.", func() int { return d.countOpenWatches().Behind })
}

// countOpenWatches returns zeros on a standby.
func (d *Daemon) countOpenWatches() loop.OpenWatchCounts {
	owner := d.ownerOfAllLanesIfActive.Load()
	if owner == nil {
		return loop.OpenWatchCounts{}
	}
	return owner.CountOpenWatches()
}
