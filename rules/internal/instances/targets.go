package instances

import (
	"maps"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// targetEvidence follows each instance.
type targetEvidence struct {
	*config
	past

	deployedAt time.Time
	rollout    rules.Rollout
	labelsTell bool
	witness    witness

	shareDownBefore float64 // as with ports that have no metrics
	restartsBefore  int
	hadInstances    bool

	at, onset time.Time
	byName    map[string]*instance
}

func (c *config) newTargetEvidence(d rules.Deployment) *targetEvidence {
	return &targetEvidence{config: c, deployedAt: d.OccurredAt, rollout: rules.RolloutOf(d), byName: map[string]*instance{}}
}

// Focus implements picture.Judge.
func (*targetEvidence) Focus() picture.Focus { return picture.Focus{Measure: picture.InstancesUp} }

// FollowRollout tells how far the deployment has come.
func (e *targetEvidence) FollowRollout(r rules.Rollout) { e.rollout = r }

// Onset implements rules.OnsetDetector.
func (e *targetEvidence) Onset() (time.Time, bool) { return e.onset, !e.onset.IsZero() }

// Learn implements picture.Judge.
func (e *targetEvidence) Learn(from *picture.Past) {
	e.learn(from)
	e.labelsTell = from.Fleet.LabelsTellVersion
	for _, step := range from.UpToBefore(10 * time.Minute) {
		for _, i := range step.Fleet.Instances {
			e.restartsBefore += len(i.Process.Restarts)
		}
	}
	if from.Before == nil {
		return
	}
	for _, then := range from.Before.Fleet.Instances {
		i := &instance{name: then.Name, host: then.Host, pod: then.Pod, since: e.deployedAt, wasUpBefore: !then.IsDown, wasDownBefore: then.IsDown && !e.wasBadVersionLive}
		then.Process = picture.Process{}
		i.add(from.Before.At, e.deployedAt, &then, e.labelsTell)
		e.byName[i.name], e.hadInstances = i, true
		if i.wasDownBefore {
			e.shareDownBefore += 1 / float64(len(from.Before.Fleet.Instances))
		}
	}
}

// Judge implements picture.Judge. A proxy or Kubernetes may know that instances serve whose scrapes fail, so it needs those too.
func (e *targetEvidence) Judge(step *picture.Step) rules.Evaluation {
	if step.Fleet.Err != nil {
		return picture.Unknown(step.Fleet.Err)
	}
	if step.At.After(e.at) {
		e.add(step)
	}
	result := e.evaluate()
	if step.Proxy.Err != nil && result.Sign != rules.SignCrashLoop {
		result.LimitPower(rules.PowerAsk, "It is unknown how a proxy or Kubernetes sees them. "+rules.DescribeQueryError(step.Proxy.Err))
	}
	return result
}

func (e *targetEvidence) add(step *picture.Step) {
	at, selectsPods := step.At, e.settings.SeriesSelection.PodLabel != ""
	previous, counted := at.Add(-min(e.interval, at.Sub(e.deployedAt))), 0.0
	for k := range step.Fleet.Instances {
		now := &step.Fleet.Instances[k]
		i := e.byName[now.Name]
		if i == nil || i.pod != now.Pod || selectsPods && i.role == roleOther && now.Version == picture.ThisVersion { // a new pod can get the address of an old one, or its name too
			i = &instance{name: now.Name, host: now.Host, pod: now.Pod, since: previous, isNew: true}
			if e.isLikelyVersion(at, now) {
				i.role = roleVersion
			}
			e.byName[now.Name] = i
		}
		if !i.seenAt.Equal(e.at) { // what happened in between is unknown
			i.downSince = time.Time{}
		}
		counted += now.Served
		i.add(at, previous, now, e.labelsTell)
		i.forgiveStart(at, e.timeToStart(e.config), e.patience)
	}
	e.at = at
	maps.DeleteFunc(e.byName, func(_ string, i *instance) bool { return at.Sub(i.seenAt) > memory })
	e.witness.add(at, e.patience/2, step.Proxy.Answers, counted)
}

// isLikelyVersion is for an instance that has just appeared. If no other has the version by then, a late one is only
// one more like the others.
func (e *targetEvidence) isLikelyVersion(at time.Time, now *picture.Instance) bool {
	if !e.hadInstances && e.at.IsZero() && !now.IsDown {
		return false // without a past, it may be an old one
	}
	for _, i := range e.byName {
		if i.role == roleVersion {
			return true
		}
	}
	return !e.rollout.HasEndedBy(at.Add(-e.patience))
}

// HasOnlyFailedScrapes reports whether no process keeps restarting, and no proxy sees harm.
func (e *targetEvidence) HasOnlyFailedScrapes() bool {
	version, _ := e.split()
	return e.witness.describeHarm() == "" && len(version.where(func(i *instance) bool { return len(i.restarts) > 1 })) == 0
}
