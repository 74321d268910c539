package draw

import "slices"

// Story is one kind of release, for any service that could have a control.
type Story struct {
	Name string
	// Lines are added to each plan.
	Lines  string
	change func(*Release)
}

// Stories are those that a control or the pace can change.
var Stories = []Story{
	{Name: "healthy, in an outage that no other service shows", change: withDistraction("unseen-outage", failingOrSlow...)},
	{Name: "bad, with late errors that spare the old version", change: withFault(fault{name: "late-errors", class: badLookalike, symptom: failing, apply: breakLateOn(onNew)})},
	{Name: "bad, with late errors that harm the old version too", change: withFault(fault{name: "late-shared-errors", class: badLookalike, symptom: failing, apply: breakBothVersionsLate})},
	{Name: "bad from the start, with errors that harm the old version too", change: withFault(fault{name: "breaks-both-versions", class: badLookalike, symptom: failing, apply: breakBothVersions})},
	{Name: "bad from the start, with errors that outlive it by 1 to 8m", change: withFault(fault{name: "lingering-errors", class: badLookalike, symptom: failing, apply: breakWhatOutlivesIt})},
	{Name: "bad, with a steady 20% of errors and no earlier starts", change: withSteadyErrors},
	{Name: "healthy, with a cold start that halves every 15 to 90s", change: withDistraction("fading-start", failing)},
	{Name: "healthy, with a cold start that falls evenly for 2 to 5m", change: withEvenFade(2*minute, 5*minute)},
	{Name: "healthy, with a cold start that falls evenly for 5 to 10m", change: withEvenFade(5*minute, 10*minute)},
	{Name: "healthy, and slow for 2m of a written warm-up of 8m", Lines: "warm_up = '8m'\n", change: withSlowStart},
	{Name: "healthy, in an outage of 2 to 4m, late in the bake", change: withShortOutage},
	{Name: "healthy, with any distraction", change: withAnyDistraction},
	{Name: "healthy and undisturbed", change: func(*Release) {}},
}

// minStoryRate gives one instance of most services enough requests to compare.
const minStoryRate = 5

// Find returns the story on the first services from a seed on that start processes, have a version label, and are busy enough.
func (s Story) Find(first uint64, count int) (found []Release) {
	for seed := first; len(found) < count; seed++ {
		r := Release{seed: seed, service: New(seed).service, fault: noFault, distraction: noDistraction}
		s.change(&r)
		if starts(r.service) && r.service.hasVersions && r.service.rate >= minStoryRate && r.service.has(r.distraction.needs) {
			found = append(found, r)
		}
	}
	return found
}

// IsBad reports whether its releases should be rolled back.
func (s Story) IsBad() bool {
	r := Release{fault: noFault}
	s.change(&r)
	return r.fault.name != noFault.name
}

func withFault(f fault) func(*Release) { return func(r *Release) { r.fault = f } }

func withDistraction(name string, symptoms ...symptom) func(*Release) {
	return func(r *Release) {
		r.distraction = distractions[slices.IndexFunc(distractions, func(d distraction) bool { return d.name == name })]
		r.trouble = drawTrouble(newDice(r.seed, "story"), symptoms)
	}
}

func withAnyDistraction(r *Release) {
	d := newDice(r.seed, "story")
	r.distraction = pick(d, distractions...)
	r.trouble = drawTrouble(d, r.distraction.symptoms)
}

func withSteadyErrors(r *Release) {
	r.service.hasEarlierRelease = false
	r.fault = fault{name: "steady-errors", class: plainlyBad, symptom: failing, apply: func(w *world, _ dice) {
		w.harm(watched, always, trouble{failing: 0.2}, onNew)
	}}
}

func withEvenFade(shortest, longest int) func(*Release) {
	return func(r *Release) {
		withDistraction("fading-start", failing)(r)
		r.distraction.apply = func(w *world, d dice) {
			length := d.seconds(shortest, longest)
			w.notef("%s, gone after %s", w.coldTrouble(), duration(length))
			w.fadeStart(func(age int) float64 { return max(0, 1-float64(age)/float64(length)) })
		}
	}
}

func withSlowStart(r *Release) {
	withDistraction("fading-start", slow)(r)
	r.distraction.apply = func(w *world, _ dice) {
		w.fadeStart(func(age int) float64 { return oneIf(age < 2*minute) })
	}
}

func withShortOutage(r *Release) {
	withDistraction("unseen-outage", failingOrSlow...)(r)
	r.distraction.when = func(w *world, d dice) span {
		from := w.rollout.endsAt + d.seconds(2*cleanTime, latestOnset)
		return span{from, from + d.seconds(2*minute, 4*minute)}
	}
}
