package course

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// eventLag is how much earlier than its event a rollout may begin.
	eventLag = time.Minute

	// maxRolloutPause is the longest between the starts of one rollout.
	maxRolloutPause = 3 * time.Minute
)

// Rollout says which instances can have a version if no label tells: those that have started since it began.
type Rollout struct {
	From time.Time
	// FirstStartAt is zero unless an instance started between From and the event.
	FirstStartAt time.Time
	// ofPrevious names the instances of a deployment just before. Their first requests may come later.
	ofPrevious []string
}

// RolloutOf returns what the event tells.
func RolloutOf(d rules.Deployment) Rollout {
	r := Rollout{From: d.OccurredAt.Add(-rules.MaxDeployAnnouncementDelay)}
	if d.Step == rules.DeploymentStarted || d.Strategy == rules.StrategyFeatureToggle { // a switch takes no time
		r.From = d.OccurredAt.Add(-eventLag)
	}
	return r
}

// Learn follows it back to its beginning, because its event may have come at its end.
func (r *Rollout) Learn(past *picture.Past) {
	var next time.Time
	for _, step := range slices.Backward(past.Recent) {
		isOfRollout := step.At.After(r.From) || !next.IsZero() && next.Sub(step.At) <= maxRolloutPause && step.Mark == picture.Usual
		if hasStart(step) && isOfRollout {
			next = step.At
		}
	}
	if !next.IsZero() && !next.After(r.From) {
		r.From = next.Add(-time.Nanosecond)
	}
	if past.Previous == nil {
		r.FirstStartAt = next
		return
	}
	if past.Previous.At.After(r.From) {
		r.From = past.Previous.At
	}
	for _, i := range past.Previous.Fleet.Instances {
		r.ofPrevious = append(r.ofPrevious, i.Name)
	}
}

func hasStart(step *picture.Step) bool {
	return slices.ContainsFunc(step.Fleet.Shares, func(s picture.Share) bool { return s.IsNew || s.HasRestarted })
}
