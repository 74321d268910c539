package read

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// fleet follows the instances from step to step.
type fleet struct {
	processes map[string]*process
	at        time.Time
}

// asOld returns a copy that goes on after a gap, with processes from before the deployment.
func (f fleet) asOld() fleet {
	old := fleet{processes: map[string]*process{}}
	for name, p := range f.processes {
		if p.seenAt.Equal(f.at) {
			old.processes[name] = &process{
				pod: p.pod, seenAt: p.seenAt, hasBeenUp: p.hasBeenUp, isOld: true, startedAt: p.startedAt,
				lifeSigns: lifeSigns{total: total{isKnown: p.total.isKnown, value: p.total.value}},
			}
		}
	}
	return old
}

// addInstances turns the sightings into the step's instances.
func (s *stream) addInstances() {
	f := &s.now.Fleet
	f.Instances = make([]picture.Instance, 0, len(s.sightings))
	for _, i := range s.sightings {
		if i.isEnding || !i.isTarget && !i.hasSeries {
			continue
		}
		i.CountsRequests = i.hasSeries && !i.IsDown
		i.Version = s.membershipOf(i)
		if i.stamp > 0 {
			i.SampledAt = time.UnixMilli(int64(1000 * i.stamp)).UTC()
		}
		s.follow(i)
		f.Instances = append(f.Instances, i.Instance)
	}
	slices.SortFunc(f.Instances, func(a, b picture.Instance) int { return strings.Compare(a.Name, b.Name) })
	for _, p := range s.fleet.processes {
		if p.seenAt.Equal(s.fleet.at) && p.seenAt.Before(s.at) {
			f.Departures++
		}
	}
	s.fleet.at = s.at
	maps.DeleteFunc(s.fleet.processes, func(_ string, p *process) bool { return s.at.Sub(p.seenAt) > processMemory })
}

func (s *stream) follow(i *sighting) {
	p := s.fleet.processes[i.Name]
	if p == nil || p.pod != i.Pod { // a new pod can get the address of an old one
		p = &process{pod: i.Pod}
		s.fleet.processes[i.Name] = p
	}
	i.Process = p.add(s.at, i, p.seenAt.IsZero() || !p.seenAt.Equal(s.fleet.at))
	isVersion := i.Version == picture.ThisVersion
	if isVersion && !p.hasVersion || !s.labelsTell && p.isOld && i.Process.IsReplaced {
		p.beginVersion(i)
	}
	p.hasVersion = isVersion || p.hasVersion && !i.CountsRequests
	if s.readsUsage && s.Usage != nil && i.CountsRequests {
		i.Usage.RequestsPerSecond = p.load.add(loadPoint{cmp.Or(i.stamp, unixSeconds(s.at)), i.ofUsers}, s.Usage.Span)
	}
}

func unixSeconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }

func (s *stream) membershipOf(i *sighting) picture.Membership {
	// With slots and pods, even a target that is down is known to be the version's or not.
	selectsTargets := len(s.Selection.SlotMatchers) > 0 || s.Selection.PodLabel != ""
	isSelected := i.IsSelected
	if selectsTargets || s.Selection.VersionJoin != nil || s.Requests == nil {
		isSelected = isSelected || i.isTarget && s.groupsOf(i.target).has(version)
	}
	isNamed := i.namedVersion != "" && strings.TrimPrefix(i.namedVersion, "v") == strings.TrimPrefix(s.deployment.Version, "v")
	switch {
	case s.labelsTell && (isSelected || isNamed):
		return picture.ThisVersion
	case isNamed, isSelected && selectsTargets:
	case i.namedVersion != "", i.isTarget && selectsTargets:
		return picture.OtherVersion
	}
	return picture.VersionUnknown
}

func (s *stream) addShare(o *owner, in groups, counts *picture.Counts) {
	if s.shares[o.id] == nil {
		s.shares[o.id] = &picture.Share{ID: o.id, Instance: o.instance, IsNew: true}
	}
	own := s.shares[o.id]
	own.Add(counts)
	own.IsVersion = own.IsVersion || in.has(version)
	own.IsPrevious = own.IsPrevious || in.has(previous)
	own.Label = cmp.Or(o.label, s.members[o.place.member].label)
	own.IsNew = own.IsNew && o.isNew
}

func (s *stream) addShares() {
	f := &s.now.Fleet
	f.Shares = make([]picture.Share, 0, len(s.shares))
	for _, own := range s.shares {
		if p := s.fleet.processes[own.Instance]; p != nil {
			own.HasRestarted = p.awaitsShare && !own.IsNew
		}
		f.Shares = append(f.Shares, *own)
	}
	for _, own := range s.shares {
		if p := s.fleet.processes[own.Instance]; p != nil {
			p.awaitsShare = false
		}
	}
	slices.SortFunc(f.Shares, func(a, b picture.Share) int { return strings.Compare(a.ID, b.ID) })
}
