package draw

// exposure is what users got from the onset until the decision to roll back, whichever tool made it.
type exposure struct {
	onsetAt, rolledBackAt int
	failedRequests        float64
}

func (w *world) onsetAt() int { return max(w.rollout.firstWorkAt, w.distracted.from, w.lateFaultAt) }

func (w *world) measureExposure(users map[int]experience, rolledBackAt int) exposure {
	return exposure{onsetAt: w.onsetAt(), rolledBackAt: rolledBackAt, failedRequests: w.countFailed(users, span{w.onsetAt(), rolledBackAt})}
}

// countFailed returns how many of the users' requests are expected to fail, on any version, beyond the usual errors.
func (w *world) countFailed(users map[int]experience, during span) (failed float64) {
	for t := during.from; t < min(during.until, w.endsAt()); t += tick {
		failed += users[t].countFailed(w.service.demand(t))
	}
	return failed
}
