package pods

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// episode is the last trouble of an earlier pod, or of another workload.
type episode struct {
	symptom        symptom // empty: there was none
	since, endedAt time.Time
}

// follow takes the symptom of an instant. A crash loop goes on through the seconds in which its pod is ready.
func (ep *episode) follow(at time.Time, s symptom, since time.Time) {
	goesOn := ep.symptom != "" && (ep.endedAt.IsZero() || s == crashing && at.Sub(ep.endedAt) <= likeOnset)
	switch {
	case s == "":
		ep.endedAt = cmp.Or(ep.endedAt, at)
	case goesOn:
		*ep = episode{symptom: s, since: ep.since}
	default:
		*ep = episode{symptom: s, since: since}
	}
}

// earlierPod is one of the previous version. It is remembered, because the rollout deletes it.
type earlierPod struct {
	episode
	startedAt, seenAt time.Time
}

func (e *evidence) rememberEarlierPods() {
	for _, p := range e.earlier {
		known := e.earlierByName[p.name]
		known.startedAt, known.seenAt = p.startedAt, e.at
		if e.suffers(p) {
			known.follow(e.at, p.symptom, p.since)
		} else {
			known.follow(e.at, "", e.at)
		}
		e.earlierByName[p.name] = known
	}
}

// suffers is quick to say yes, because the previous version's pods may soon be gone.
func (e *evidence) suffers(p *pod) bool {
	switch p.symptom {
	case crashing, outOfMemory:
		return p.crashes.total >= 2 && (!p.isReady || p.crashes.lastAt.Sub(p.startedAt) >= p.timeToStart) || !p.isReady && e.at.Sub(p.readyChangedAt) >= e.patience/4
	case neverReady:
		return e.at.Sub(p.since) >= max(e.patience/2, course.TimeToStart(e.longestStart))
	case unready, noImage, noConfig, noStart:
		return e.at.Sub(p.since) >= e.patience/8
	default:
		return false
	}
}

// addEarlierPods takes the claim's measure in the previous version. Pods that started long ago are no control for a start.
func (e *evidence) addEarlierPods(c *guard.Case) {
	isAtStart := e.failsAtStart(first(e.claim.pods))
	level, since := e.measureEarlierPods(time.Time{})
	if young, youngSince := e.measureEarlierPods(e.deployedAt.Add(-picture.MaxDowntime)); isAtStart && young.Mean() > level.Mean() {
		level, since = young, youngSince
	}
	switch suffer := c.Scale().Suffers(level); {
	case suffer && since.Before(e.deployedAt) && c.CameWithVersion():
		c.Before.Level = level
	case suffer, !isAtStart && e.doesEarlierServe():
		c.Old.Level, c.Old.New = level, c.Now
	}
	// Whether the previous version ended its runs by design is unknown after a restart of the daemon, or if its pods were too young.
	var oldest time.Duration
	for _, p := range e.earlierByName {
		oldest = max(oldest, p.seenAt.Sub(p.startedAt))
	}
	c.Before.IsUnreadable = all(e.claim.pods, func(p *pod) bool {
		return p.hasCrashed() && p.crashes.endedCleanly() && p.crashes.lifetime >= max(oldest, e.patience/4)
	})
}

// measureEarlierPods returns how many share the claim's trouble, of those that were there to get it, and when it began.
func (e *evidence) measureEarlierPods(startedAfter time.Time) (level picture.Level, since time.Time) {
	pods := slices.DeleteFunc(slices.Collect(maps.Values(e.earlierByName)), func(p earlierPod) bool { return !p.startedAt.After(startedAfter) })
	since = e.at
	for _, p := range pods {
		if e.sharesTrouble(p) {
			level.Sum++
			since = slices.MinFunc([]time.Time{since, p.since}, time.Time.Compare)
		}
	}
	for _, p := range pods {
		if e.sharesTrouble(p) || p.seenAt.Equal(e.at) || p.seenAt.Sub(since) >= e.patience/4 {
			level.Count++
		}
	}
	return level, since
}

// sharesTrouble is true until a pod has recovered, and the version has had its chance to. A deleted pod never recovers.
func (e *evidence) sharesTrouble(p earlierPod) bool {
	oldest := first(e.claim.pods)
	hasLikeOnset := oldest.since.Sub(cmp.Or(p.endedAt, p.seenAt)) <= likeOnset+oldest.crashes.lifetime
	isOver := e.hasFailedSince(p.endedAt) && e.at.Sub(p.endedAt) > min(likeOnset, p.endedAt.Sub(p.since))
	return e.isClaimed(p.symptom) && hasLikeOnset && !isOver
}

// hasFailedSince is false for pods that only sit out the kubelet's back-off, and for the zero time.
func (e *evidence) hasFailedSince(at time.Time) bool {
	return !at.IsZero() && slices.ContainsFunc(e.claim.pods, func(p *pod) bool {
		switch {
		case p.hasCrashed():
			return p.crashes.lastAt.Add(-p.crashes.lifetime).After(at)
		case p.symptom == noImage:
			return e.at.Sub(at) > maxBackOff
		}
		return e.at.Sub(at) > p.firstReadyAt.Sub(p.startedAt)
	})
}

// neighbor is another workload. Its onset is zero if the series don't tell it.
type neighbor struct {
	episode
	level picture.Level
}

func (e *evidence) readNeighbors(got []rules.QueryResult) {
	onsets := map[string]time.Time{}
	for _, s := range got[secondsResult].Samples {
		if s.Labels["of"] == "trouble" && isCount(s.Value) {
			onsets[s.Labels["workload"]] = e.at.Add(-time.Duration(s.Value * float64(time.Second)))
		}
	}
	before := e.neighbors
	e.neighbors = map[string]neighbor{}
	for name, n := range before {
		n.follow(e.at, "", e.at)
		if e.at.Sub(n.endedAt) <= maxCrashGap {
			e.neighbors[name] = n
		}
	}
	for _, s := range got[neighborsResult].Samples {
		hasBadRelease := s.Labels["trouble"] == "start" || recognize("ErrImagePull", s.Labels["message"]) == ofRelease
		if !isCount(s.Value) || s.Value == 0 || hasBadRelease {
			continue
		}
		name := cmp.Or(s.Labels["workload"], "another workload")
		n := before[name]
		pods, _ := strconv.Atoi(s.Labels["pods"])
		n.level = picture.Level{Sum: s.Value, Count: max(s.Value, float64(pods))}
		n.follow(e.at, symptomOfNeighbor(s.Labels), onsets[name])
		e.neighbors[name] = n
	}
}

func symptomOfNeighbor(labels map[string]string) symptom {
	switch {
	case labels["trouble"] == "pull":
		return noImage
	case labels["symptom"] == "crash":
		return crashing
	case labels["symptom"] == "unready":
		return unready
	}
	return failed
}

// addNeighbors leaves out what the guards' measures can't tell from the claim: a pull from a probe, or a leak from a crash.
// A version that has failed from its start needs the very same symptom.
func (e *evidence) addNeighbors(c *guard.Case) {
	isImageMissing := slices.ContainsFunc(e.claim.pods, func(p *pod) bool { return p.symptom == noImage && p.obstacle == ofRelease && p.pullError != "" })
	measures := map[symptom]picture.Measure{crashing: picture.Crashes, unready: picture.InstancesDown}
	for _, name := range slices.Sorted(maps.Keys(e.neighbors)) {
		n := e.neighbors[name]
		measure := cmp.Or(measures[n.symptom], c.Measure)
		isAlike := e.isClaimed(n.symptom) && (measure == c.Measure || !c.CameWithVersion())
		if isImageMissing || !isAlike {
			continue
		}
		seen := guard.Neighbor{Name: name, Measure: measure, Level: n.level, Since: cmp.Or(n.since, c.Since)}
		if e.hasFailedSince(n.endedAt) {
			seen.EndedAt = n.endedAt
		}
		c.Neighbors = append(c.Neighbors, seen)
	}
}
