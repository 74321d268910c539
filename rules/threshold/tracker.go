package threshold

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Tracker is the evidence of a Rule for a caller that has observations instead of query results.
type Tracker struct{ e *evidence }

// NewTracker counts from the deployment. It knows nothing of earlier versions until LookBack.
func (r *Rule) NewTracker(d rules.Deployment) *Tracker {
	return &Tracker{r.newEvidence(d, d.OccurredAt)}
}

// LookBackLength returns how much of the past LookBack can use.
func (r *Rule) LookBackLength() time.Duration { return r.config.lookBackLength() }

// Add takes the next observation, or why there is none.
func (t *Tracker) Add(at time.Time, o Observation, err error) rules.Evaluation {
	return t.e.observe(at, func() (Observation, error) { return o, err })
}

// LookBack returns a function that takes the observations of the version which was live until end, in order.
func (t *Tracker) LookBack(version string, end time.Time) func(at time.Time, o Observation, err error) {
	e := t.e
	e.past = &limitCheckBeforeDeployment{version: version}
	replayed := Tracker{e.newReplay(rules.Deployment{}, end.Add(-e.lookBackLength()-e.evaluationInterval()))}
	return func(at time.Time, o Observation, err error) {
		evaluation := replayed.Add(at, o, err)
		if at.After(end.Add(-lookBackBeforeDeployment)) {
			e.past.add(evaluation, e.Limits)
		}
		e.largestTear = max(e.largestTear, replayed.e.largestTear)
	}
}
