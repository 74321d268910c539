package draw

import (
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
)

const podsChance = 0.5

func replacesPods(s service) bool { return starts(s) && !s.isInPlace }

// playPod writes what the daemon would hear from Kubernetes. Each gap after the start is a crash, unless the host is lost.
func (w *world) playPod(store *harness.Store, i *instance) {
	series := func(metric string, labels ...string) *harness.Series {
		return store.FindOrAdd(append(labels, "__name__", "bakewatch_pod_"+metric, "environment", "production", "service", watched,
			"pod", i.name, "version", i.version, "node", "host-of-"+i.name)...)
	}
	ready, age, readiness := series("ready"), series("seconds", "of", "age"), series("seconds", "of", "readiness")
	crashes, waiting := series("crashes", "reason", "Error", "exit_code", "1"), series("waiting", "reason", "CrashLoopBackOff")
	if i.losesHost {
		waiting = series("waiting", "reason", "NodeNotReady")
	}
	from := max(-minute, i.listed.from)
	wasReady, changedAt := i.isReady(from), min(from, i.routed.from)
	for t := from; t <= min(w.endsAt(), i.listed.until+tick); t += tick {
		if i.isReady(t) != wasReady {
			wasReady, changedAt = !wasReady, t
		}
		exists, deaths := i.listed.has(t), i.countDeaths(t)
		ready.Write(t, oneIf(wasReady), exists)
		age.Write(t, float64(t-i.listed.from), exists)
		readiness.Write(t, float64(t-changedAt), exists)
		crashes.Write(t, deaths, exists && !i.losesHost)
		waiting.Write(t, 1, exists && deaths > 0 && !i.runs(t))
	}
}

func (i *instance) isReady(t int) bool { return t >= i.routed.from && !i.unready.has(t) && i.runs(t) }

func (i *instance) countDeaths(t int) (count float64) {
	for _, gap := range i.down[1:] {
		count += oneIf(gap.from <= t && gap.until > i.listed.from)
	}
	return count
}
