package read

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// Starts within an occasion count as one.
	occasionLength = 30 * time.Minute
	// So many of the latest occasions are read, and as many of those with the most starts, which are deployments.
	readOccasions        = 4
	maxStartsPerOccasion = 50
	// startLength is for how long requests are followed after a start. A bad version must not be live in the first third.
	startLength = 25 * time.Minute
	// youthSteps is for how long CPU and memory are.
	youthSteps  = 60
	maxYouthAge = 30 * picture.Day
)

// noteFirstRun takes the steps in any order.
func (h *history) noteFirstRun(step *picture.Step) {
	first := &h.past.Fleet.FirstRun
	isBefore := func(at time.Time) bool { return at.IsZero() || step.At.Before(at) }
	if hasData(step) && isBefore(first.ListedAt) {
		first.ListedAt = step.At
	}
	if !isBefore(first.UpAt) {
		return
	}
	if h.Targets == nil && len(step.Proxy.Backends) > 0 {
		if slices.Max(step.Proxy.Backends) > 0 {
			first.UpAt = step.At
		}
		return
	}
	if i := slices.IndexFunc(step.Fleet.Instances, func(i picture.Instance) bool { return !i.IsDown }); i >= 0 {
		first.UpAt, first.StartedAt = step.At, step.Fleet.Instances[i].Process.StartedAt
	}
}

func (h *history) noteStarts(step *picture.Step) {
	h.noteFirstRun(step)
	h.noteLabels(step)
	for _, s := range step.Fleet.Shares {
		if s.IsNew || s.HasRestarted {
			h.starts = append(h.starts, step.At)
		}
	}
}

// noteLabels takes the rows in any order.
func (h *history) noteLabels(step *picture.Step) {
	f := &h.past.Fleet
	for i := range step.Fleet.Shares {
		share := &step.Fleet.Shares[i]
		if share.Label == "" || share.Requests() == 0 {
			continue
		}
		if f.Labels == nil {
			f.Labels = map[string]rules.TimeRange{}
		}
		seen := f.Labels[share.Label]
		if seen.From.IsZero() || step.At.Before(seen.From) {
			seen.From = step.At
		}
		if step.At.After(seen.To) {
			seen.To = step.At
		}
		f.Labels[share.Label] = seen
		if share.IsVersion && h.labelsTell {
			f.OwnLabel = share.Label
		}
	}
}

// occasion is some starts, in order. Each may have been up to a row earlier.
type occasion []time.Time

// chooseOccasions returns the latest first.
func chooseOccasions(starts []time.Time) (all []occasion) {
	slices.SortFunc(starts, time.Time.Compare)
	for _, at := range starts {
		if last := len(all) - 1; last >= 0 && at.Sub(all[last][0]) < occasionLength {
			all[last] = append(all[last], at)
		} else {
			all = append(all, occasion{at})
		}
	}
	slices.Reverse(all)
	slices.SortStableFunc(all[min(len(all), readOccasions):], func(a, b occasion) int { return len(b) - len(a) })
	return all[:min(len(all), 2*readOccasions)]
}

func (h *history) readStarts() {
	occasions := chooseOccasions(h.starts)
	if h.ReadsStarts && h.deployment.Strategy != rules.StrategyFeatureToggle { // a toggle starts no instance
		for _, o := range occasions {
			h.readOccasion(o[0], o[len(o)-1])
		}
	}
	if h.Usage != nil && h.hasUsage() {
		h.past.Fleet.Usage = h.readUsageRows(rules.TimeRange{From: h.begin, To: h.surelyBefore()})
		h.readYouths(occasions)
	}
}

func (h *history) readOccasion(first, last time.Time) {
	var starts []*picture.Start
	open, fleet := map[string]*picture.Start{}, &h.past.Fleet
	r := reading{step: time.Minute, quantities: ofRows &^ failedAtCallers, wanted: whole, readsInstances: true, readsShares: true}
	p := h.readSteps(r, first.Add(-h.past.Week.Duration), last.Add(min(startLength, h.surelyBefore().Sub(last))), func(step *picture.Step) {
		fleet.StartsErr = cmp.Or(fleet.StartsErr, step.Whole.AnswersErr, step.Whole.BucketsErr)
		for _, s := range step.Fleet.Shares {
			if s.IsNew || s.HasRestarted {
				delete(open, s.ID)
				if !step.At.After(last) && len(starts) < maxStartsPerOccasion {
					open[s.ID] = &picture.Start{Mark: h.periods.Mark(step.At.Add(startLength/3), startLength/3)}
					starts = append(starts, open[s.ID])
				}
			}
			if start := open[s.ID]; start != nil && s.Requests() > 0 {
				start.Minutes = append(start.Minutes, s.Counts)
			}
		}
	})
	p.done = func() { fleet.Starts = append(fleet.Starts, starts) }
}

// readYouths goes by the start times of the instances before the deployment or, without those, by the latest occasions.
func (h *history) readYouths(occasions []occasion) {
	var starts []time.Time
	if h.past.Before != nil {
		for _, i := range h.past.Before.Fleet.Instances {
			if at := i.Process.StartedAt; at.Before(h.surelyBefore()) && h.surelyBefore().Sub(at) < maxYouthAge {
				starts = append(starts, at)
			}
		}
	}
	doubt := h.Usage.Step
	if starts == nil {
		starts, doubt = slices.Concat(occasions[:min(len(occasions), 2)]...), h.past.Week.Duration+doubt
	}
	if len(starts) == 0 {
		return
	}
	r := reading{step: h.Usage.Step, quantities: requests, wanted: h.groups, readsInstances: true, readsUsage: true}
	length := youthSteps * r.step
	ends := []time.Time{slices.MinFunc(starts, time.Time.Compare), slices.MaxFunc(starts, time.Time.Compare)}
	for _, start := range slices.CompactFunc(ends, func(a, b time.Time) bool { return a.Sub(b).Abs() < length/2 }) {
		var youth []*picture.Step
		p := h.readSteps(r, start.Add(-doubt-r.step), start.Add(min(length, h.deployment.OccurredAt.Sub(start))), func(step *picture.Step) { youth = append(youth, step) })
		p.done = func() { h.past.Fleet.Youths = append(h.past.Fleet.Youths, youth) }
	}
}

// readDowntimes asks for how long a series was 0 and then came up. One that flapped was in a crash loop.
func (h *history) readDowntimes() {
	const step, resolution, span = picture.DowntimeStep, 30 * time.Second, picture.DowntimeSpan
	var isUp string
	switch {
	case len(h.past.Week.List) == 0:
		return
	case h.Targets != nil:
		isUp = aggregate("max", []string{"instance"}, h.all(h.Targets).String())
	case h.Healthy != nil:
		isUp = aggregate("sum", nil, h.all(h.Healthy).String())
		h.readBackendLosses()
	default:
		return
	}
	expr := fmt.Sprintf("max(count_over_time((%[1]s == 0)[%[2]s:%[3]s]) <= %[4]d and %[1]s > 0 and changes((%[1]s > bool 0)[%[2]s:%[3]s]) <= 4)",
		isUp, rules.Duration(span), rules.Duration(resolution), picture.MaxDowntime/resolution)
	add := func(at time.Time, results []rules.QueryResult) {
		h.past.Fleet.DowntimesErr = cmp.Or(h.past.Fleet.DowntimesErr, results[0].Err)
		for _, one := range results[0].Samples {
			h.past.Fleet.Downtimes = append(h.past.Fleet.Downtimes, picture.Downtime{Mark: h.periods.Mark(at, span), Duration: time.Duration(one.Value) * resolution, SeenAt: at})
		}
	}
	end := h.surelyBefore()
	week := newPass(expand(h.join([]feed{{expr: expr}})), h.begin, end, step, add)
	week.limit(len(h.fleetBefore.processes)*int(step/resolution), 1)
	h.passes = append(h.passes, newInstantPass(week.queries, end, func(results []rules.QueryResult) { add(end, results) }), week)
}

// readBackendLosses adds them to the rows as restarts. Most are too short for a minute's step to see.
func (h *history) readBackendLosses() {
	const step = 30 * time.Minute
	rows := h.past.Minutes.List
	queries := expand(h.join([]feed{{expr: aggregate("max", nil, h.all(h.Healthy).over("resets", step))}}))
	h.passes = append(h.passes, newPass(queries, h.surelyBefore().Add(-picture.Day), h.surelyBefore(), step, func(at time.Time, results []rules.QueryResult) {
		i, _ := slices.BinarySearchFunc(rows, at, func(r picture.Row, at time.Time) int { return r.At.Compare(at) })
		if samples := results[0].Samples; i < len(rows) && len(samples) > 0 && h.periods.Mark(at, step).IsHealthy() {
			rows[i].Restarts += int(samples[0].Value)
		}
	}))
}
