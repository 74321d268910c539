package draw

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A worker's routes are its two steady tasks. These are the others, which web services don't have.
const (
	leastOtherTasks, mostOtherTasks = 3, 12
	// flakyChance is that of a task that calls others, and always fails a little.
	flakyChance = 0.2
	// maxInstancesOfDay keeps a day of samples cheap.
	maxInstancesOfDay = 4
)

var undisturbed = regexp.MustCompile(`fault=none distraction=none strategy=(rolling|blue-green|canary) .*routes=true`)

// FindUndisturbed returns healthy releases of web services with routes. The smaller ones have a day of history.
func FindUndisturbed(first uint64, count int) []Release {
	found := Find(first, count, undisturbed)
	for i := range found {
		if s := &found[i].service; s.instances <= maxInstancesOfDay {
			s.olderPast = day
		}
	}
	return found
}

// AsWorker returns the same release with Sidekiq's metrics, and with tasks that are rare, periodic or come in batches.
func (r Release) AsWorker(planLines string) Release {
	r.service.isWorker = true
	r.service.planLines = "preset = 'sidekiq'\n" + planLines + "\n"
	return r
}

func (w *world) addTasks(d dice) {
	for n := range leastOtherTasks + d.IntN(mostOtherTasks-leastOtherTasks+1) {
		task := &route{path: fmt.Sprint("Task", n), slowness: d.size(0.3, 10)}
		rateAt := pick(d, drawRareTask, drawRareTask, drawPeriodicTask, drawPeriodicTask, drawBatches)(w, d)
		failing := oneIf(d.chance(flakyChance)) * d.size(0.01, 0.1)
		w.service.moreRoutes = append(w.service.moreRoutes, task)
		w.change(watched, always, func(f *flow) {
			if f.route == task {
				f.rate, f.failing = rateAt(f.t), failing
			}
		})
	}
}

// taskRate returns the tasks a second at a time.
type taskRate func(t int) float64

func drawRareTask(w *world, d dice) taskRate {
	rate := d.size(1.0/hour, 4.0/minute)
	w.notef("a task %.0f times an hour", rate*hour)
	return func(int) float64 { return rate }
}

func drawPeriodicTask(w *world, d dice) taskRate {
	period := pick(d, minute, 5*minute, 15*minute, 30*minute, hour, 6*hour, day)
	phase, length, count := d.seconds(0, period), d.seconds(tick, min(period/2, 3*minute)), d.size(1, 300)
	w.notef("%.0f tasks every %s", count, duration(period))
	return func(t int) float64 { return oneIf((t+phase+2*week)%period < length) * count / float64(length) }
}

// drawBatches are imports and mailings, which people start at any time.
func drawBatches(w *world, d dice) taskRate {
	var batches []span
	for t := -w.service.past(); t < w.endsAt(); {
		from := t + d.seconds(10*minute, 6*hour)
		t = from + d.seconds(2*minute, 40*minute)
		batches = append(batches, span{from, t})
	}
	rate := w.service.rate * d.size(0.02, 0.5)
	w.notef("batches of %.2g a second, the last %v", rate, batches[max(0, len(batches)-2):])
	return func(t int) float64 {
		return rate * oneIf(slices.ContainsFunc(batches, func(s span) bool { return s.has(t) }))
	}
}

// asSidekiq returns the series that yabeda-sidekiq has instead. It counts a failed task as executed too.
func asSidekiq(metric string, labels []string) (string, []string) {
	switch {
	case metric != "http_requests_total":
		return strings.Replace(metric, "http_request_duration", "sidekiq_job_runtime", 1), labels
	case slices.Contains(labels, "500"):
		return "sidekiq_jobs_failed_total", nil
	}
	return "sidekiq_jobs_executed_total", nil
}

// FalseAlarmsHead begins a table of Markdown, whose rows come from FormatFalseAlarms.
const FalseAlarmsHead = "| healthy releases of | releases | passed | paged | rolled back |\n|---|---|---|---|---|\n"

// FormatFalseAlarms returns one row.
func FormatFalseAlarms(name string, all []Result) string {
	rs := results(all)
	return fmt.Sprintf("| %s | %d | %d | %d | %d |\n", name, len(rs),
		rs.count(Result.hasPassed), rs.count(Result.isPaged), rs.count(Result.isRolledBack))
}
