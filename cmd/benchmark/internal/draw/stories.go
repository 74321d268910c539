package draw

import "slices"

// Story is one kind of release, for any service that could have a control.
type Story struct {
	Name   string
	change func(*Release)
}

// Stories are those that a control or the pace can change.
var Stories = []Story{
	{"healthy, in an outage that no other service shows", withDistraction("unseen-outage", failingOrSlow...)},
	{"bad, with late errors that spare the old version", withFault(fault{name: "late-errors", class: badLookalike, symptom: failing, apply: breakLateOn(onNew)})},
	{"bad, with late errors that harm the old version too", withFault(fault{name: "late-shared-errors", class: badLookalike, symptom: failing, apply: breakLateOn(everywhere)})},
	{"bad from the start, with errors that harm the old version too", withFault(fault{name: "breaks-both-versions", class: badLookalike, symptom: failing, apply: breakBothVersions})},
	{"bad, with a steady 20% of errors and no earlier starts", withSteadyErrors},
	{"healthy, with a cold start that halves every 15 to 90s", withDistraction("fading-start", failing)},
	{"healthy, with a cold start that falls evenly for 2 to 5m", withEvenFade(2*minute, 5*minute)},
	{"healthy, with a cold start that falls evenly for 5 to 10m", withEvenFade(5*minute, 10*minute)},
	{"healthy, with any distraction", withAnyDistraction},
	{"healthy and undisturbed", func(*Release) {}},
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
