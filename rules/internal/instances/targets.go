package instances

import (
	"cmp"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// targetEvidence follows each instance.
type targetEvidence struct {
	*config
	past

	deployedAt time.Time
	rollout    rules.Rollout
	labelsTell bool
	// isFlag says that the instances which run get the version at once. Later ones belong to a deployment, or to the autoscaler.
	isFlag  bool
	witness witness

	losses losses

	downBefore, crashingBefore picture.Level

	at   time.Time
	all  course.Roster[instance, *instance]
	runs turnover
	lineup
	// firstUpAt is when an instance of the version first was, and oldUpAt when another last was.
	firstUpAt, oldUpAt time.Time

	leak     rules.TimeRange // in which another rule has found one
	outage   outage
	crashes  *restarts     // nil: the last evaluation claimed none
	replaced *replacements // likewise
}

// lineup is the instances of the last step.
type lineup struct {
	version, others group
	// evicted are no longer listed because their hosts are gone, and nothing has replaced them.
	evicted       group
	servingPlaces map[string]bool
}

func (c *config) newTargetEvidence(d rules.Deployment) *targetEvidence {
	return &targetEvidence{config: c, deployedAt: d.OccurredAt, rollout: rules.RolloutOf(d), isFlag: d.Strategy == rules.StrategyFeatureToggle, all: course.Roster[instance, *instance]{Memory: memory}}
}

// Focus implements adapter.Judge.
func (*targetEvidence) Focus() picture.Focus { return picture.Focus{Measure: picture.InstancesUp} }

// FollowRollout tells how far the deployment has come.
func (e *targetEvidence) FollowRollout(r rules.Rollout) { e.rollout = r }

// Learn implements adapter.Judge.
func (e *targetEvidence) Learn(from *picture.Past) {
	e.learn(from)
	e.labelsTell = from.Fleet.LabelsTellVersion && !e.isFlag
	e.crashingBefore = findCrashing(from)
	e.losses.learn(from)
	before := cmp.Or(from.Previous, from.Before)
	if before == nil {
		return
	}
	e.all.Advance(before.At)
	for _, then := range before.Fleet.Instances {
		i := e.all.See(&then)
		i.since, i.wasUpBefore = e.deployedAt, !then.IsDown
		i.wasDownBefore = then.IsDown && !e.wasBadVersionLive && from.Previous == nil
		then.Process = picture.Process{}
		i.add(before.At, e.deployedAt, &then, e.labelsTell)
		e.downBefore.Count++
		if i.wasDownBefore {
			e.downBefore.Sum++
		}
	}
}

// Judge implements adapter.Judge. A proxy or Kubernetes may know that instances serve whose scrapes fail, so it needs those too.
func (e *targetEvidence) Judge(step *picture.Step) guard.Finding {
	if step.Fleet.Err != nil {
		return adapter.Unknown(step.Fleet.Err)
	}
	if step.At.After(e.at) {
		e.add(step)
	}
	result := e.evaluate()
	if step.Proxy.Err != nil && result.Sign != rules.SignCrashLoop {
		result.Note(guard.UnsoundData, "It is unknown how a proxy or Kubernetes sees them. "+rules.DescribeQueryError(step.Proxy.Err))
	}
	return result
}

func (e *targetEvidence) add(step *picture.Step) {
	at := step.At
	previous := at.Add(-min(e.interval, at.Sub(e.deployedAt)))
	e.all.Advance(step.At)
	e.losses.add(step)
	counted := 0.0
	for k := range step.Fleet.Instances {
		now := &step.Fleet.Instances[k]
		e.follow(at, previous, now)
		counted += now.Served
	}
	for _, name := range step.Fleet.OnLostHosts {
		if i := e.all.Find(name); i != nil {
			i.HostGoneAt = at
			i.downSince = cmp.Or(i.downSince, i.SeenAt)
		}
	}
	e.at = at
	e.runs.forget(at.Add(-memory))
	e.witness.add(at, e.patience/2, step.Proxy.Answers, counted)
	e.lineup = e.sortInstances()
	e.outage.add(at, e.describeOutage(), e.config)
}

func (e *targetEvidence) follow(at, previous time.Time, now *picture.Instance) {
	known := e.all.Find(now.Name)
	isAdded := known == nil || e.isSuccessor(known, now)
	isVersion := isAdded && e.isLikelyVersion(at, now)
	if isAdded {
		e.all.Forget(now.Name)
	}
	i := e.all.See(now)
	if isAdded {
		i.since, i.isAdded = previous, true
	}
	if i.WasAway || e.at.IsZero() { // what happened in between is unknown
		i.downSince = time.Time{}
	}
	if e.isFlag {
		now = e.asSeenByFlag(i, *now)
	}
	if isVersion {
		i.role = roleVersion
	}
	i.add(at, previous, now, e.labelsTell)
	e.runs.add(at, i, now)
	i.forgiveStart(at, e.timeToStart(e.config), e.patience)
	i.noteLoss(e.losses.lastAt, e.interval)
	if e.isHostGone(i) { // it starts again with its host
		i.restarts = nil
	}
	if i.isUp() && i.hasVersion() {
		e.firstUpAt = cmp.Or(e.firstUpAt, previous)
	}
	isWorking := i.countsRequests || !e.losses.own.HasSeries
	if i.isUp() && !i.hasVersion() && isWorking {
		e.oldUpAt = at
	}
}

// asSeenByFlag gives the flag to the instances that are up when it is switched.
func (e *targetEvidence) asSeenByFlag(known *instance, now picture.Instance) *picture.Instance {
	now.Version = picture.OtherVersion
	if e.at.IsZero() && (!now.IsDown || known.wasUpBefore) || known.hasVersion() {
		now.Version = picture.ThisVersion
	}
	return &now
}

// isSuccessor is needed because a new pod can get the address of an old one, or its name too.
func (e *targetEvidence) isSuccessor(known *instance, now *picture.Instance) bool {
	selectsPods := e.settings.SeriesSelection.PodLabel != ""
	return known.Pod != now.Pod || selectsPods && known.role == roleOther && now.Version == picture.ThisVersion
}

// isHostGone gives an instance the time to start once its host is back.
func (e *targetEvidence) isHostGone(i *instance) bool {
	return !i.HostGoneAt.IsZero() && e.at.Sub(i.HostGoneAt) <= e.timeToStart(e.config)
}

// sortInstances leaves out those that service discovery has dropped: they were told to end. Until one is known to have
// the version, any may be the one that should. So may one that is down, where processes are replaced in place.
func (e *targetEvidence) sortInstances() lineup {
	known := group(e.all.Known())
	listed := known.where(func(i *instance) bool { return i.SeenAt.Equal(e.at) && !i.wasDownBefore })
	judged := roleUnknown
	if listed.has((*instance).hasVersion) {
		judged = roleVersion
	}
	isInPlace := listed.has(func(i *instance) bool { return i.wasUpBefore && i.hasVersion() })

	r := lineup{servingPlaces: map[string]bool{}}
	r.evicted = known.where(func(i *instance) bool { return i.hasVersion() && i.SeenAt.Before(e.at) && i.HostGoneAt.Equal(e.at) })
	for _, i := range listed {
		awaitsVersion := isInPlace && i.role == roleUnknown && !i.isUp()
		if i.role != judged && !awaitsVersion {
			r.others = append(r.others, i)
			continue
		}
		r.version = append(r.version, i)
		if i.countsRequests {
			r.servingPlaces[i.place()] = true
		}
	}
	return r
}

// isLikelyVersion is for an instance that has just appeared. If no other has the version by then, a late one is only
// one more like the others.
func (e *targetEvidence) isLikelyVersion(at time.Time, now *picture.Instance) bool {
	if e.downBefore.Count == 0 && e.at.IsZero() && !now.IsDown {
		return false // without a past, it may be an old one
	}
	return !e.isAfterRollout(at) || e.all.Has((*instance).hasVersion)
}
