package read

import (
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// groups is a set of the four picture.Traffics of a step.
type groups uint8

const (
	whole groups = 1 << iota
	version
	previous
	others
)

// each calls yield for each single group.
func (set groups) each(yield func(groups) bool) {
	for g := whole; g <= others; g <<= 1 {
		if set.has(g) && !yield(g) {
			return
		}
	}
}

func (set groups) has(g groups) bool { return set&g != 0 }

// in returns the traffic of a single group.
func (set groups) in(step *picture.Step) *picture.Traffic {
	switch set {
	case version:
		return &step.Version
	case previous:
		return &step.Previous
	case others:
		return &step.Others
	default:
		return &step.Whole
	}
}

// sorter tells the groups of a series by its own labels.
type sorter struct {
	possible              groups
	ofVersion, ofPrevious matchers
	// asksMembers says that a joined metric or the list of pods has the last word.
	asksMembers bool
	err         error // why no series is the version's
}

func (s *service) newSorter(selector *promql.Selector, wanted groups) *sorter {
	t := &sorter{possible: s.groups & wanted, asksMembers: s.Selection.VersionJoin != nil && s.canaryLabel(s.deployment) == ""}
	for g := range (t.possible & (version | previous)).each {
		all := s.narrowing(selector, g)
		plain := slices.DeleteFunc(slices.Clone(all), func(m *labels.Matcher) bool { return m.Value == "$"+promql.PodsOfRevision })
		t.asksMembers = t.asksMembers || len(plain) < len(all)
		bound, err := plain.bind(s.values(g))
		if g == version {
			t.ofVersion, t.err = bound, err
		} else {
			t.ofPrevious = bound
		}
		if err != nil {
			t.possible &^= g
		}
	}
	return t
}

// place is whose some series are, as far as their labels tell.
type place struct {
	groups      groups
	asksMembers bool
	member      string // its key among the members
	canary      string
}

func (s *service) placeOf(t *sorter, series map[string]string) place {
	p := place{groups: t.possible, asksMembers: t.asksMembers, canary: series[s.canaryLabel(s.deployment)]}
	if !t.ofVersion.match(series) {
		p.groups &^= version
	}
	if !t.ofPrevious.match(series) {
		p.groups &^= previous
	}
	if t.asksMembers {
		p.member = keyOf(series, s.memberLabels())
	}
	return p
}

func (p place) isCanary() bool { return p.canary != "" && p.canary != "-" }

func keyOf(series map[string]string, names []string) string {
	var key strings.Builder
	for _, name := range names {
		key.WriteString(series[name])
		key.WriteByte(0)
	}
	return key.String()
}

// maxCanaryPause is how long a canary may have no request before it counts as promoted. It outlasts a scrape every minute.
const maxCanaryPause = 90 * time.Second

// groupsOf returns those that a place has at this step.
func (s *stream) groupsOf(p place) groups {
	set := p.groups
	if p.asksMembers {
		set &= whole | others | s.members[p.member].groups
	}
	if s.canaryLabel(s.deployment) != "" {
		if p.canary == "" && s.at.Sub(s.canaryServedAt) < maxCanaryPause {
			set &^= version
		} else {
			set &^= previous
		}
	}
	if set.has(version) {
		set &^= others
	}
	return set
}

// member is a target of a joined metric, or a pod.
type member struct {
	groups    groups
	label     string // of the joined metric
	readAt    time.Time
	sampledAt float64 // in Unix seconds
}

func (s *service) memberLabels() []string {
	if join := s.Selection.VersionJoin; join != nil {
		return join.SharedLabels
	}
	return []string{s.Selection.PodLabel}
}

// memberFeeds ask for the versions of series that don't name theirs.
func (s *stream) memberFeeds() (feeds []feed) {
	if s.wanted == whole {
		return nil
	}
	if s.Selection.VersionJoin != nil {
		return []feed{s.joinFeed(*s.Selection.VersionJoin)}
	}
	if s.Selection.PodLabel == "" {
		return nil
	}
	for g := range (s.groups & (version | previous)).each {
		var counted []selection
		for _, selector := range []*promql.Selector{s.Requests, s.Targets} {
			if selector != nil {
				counted = append(counted, s.of(selector, g))
			}
		}
		if s.Histogram != nil {
			counted = append(counted, oneOfEachHistogram(s.of(s.Histogram.Selector, g))...)
		}
		for _, series := range counted {
			if strings.Contains(series.selector(), promql.PodsOfRevision) {
				expr := aggregate("count", s.memberLabels(), series.over("count_over_time", maxGap))
				feeds = append(feeds, feed{topic: topic{subject: aboutMembers, group: g}, expr: expr, add: func(one rules.Sample) { s.addPod(one, g) }})
			}
		}
	}
	return feeds
}

func (s *stream) addPod(one rules.Sample, g groups) {
	key := keyOf(one.Labels, s.memberLabels())
	s.members[key] = member{groups: s.members[key].groups | g}
}

// joinFeed goes by a target's newest sample. Pushed series have no staleness marker, so the old version stays for minutes.
func (s *stream) joinFeed(join rules.VersionJoin) feed {
	values := s.values(version)
	add := func(one rules.Sample) {
		key, now := keyOf(one.Labels, join.SharedLabels), member{label: one.Labels[join.VersionLabel], readAt: s.at, sampledAt: one.Value}
		switch one.Labels[join.VersionLabel] {
		case "":
		case values["version"]:
			now.groups = version
		case values["previous"]:
			now.groups = previous
		}
		known := s.members[key]
		if known.readAt.Equal(s.at) && known.sampledAt == now.sampledAt {
			now.groups &= known.groups
		}
		if now.sampledAt >= known.sampledAt {
			s.members[key] = now
		}
	}
	expr := aggregate("max", union(join.SharedLabels, []string{join.VersionLabel}), "timestamp("+s.info(join).String()+")")
	return feed{topic: topic{subject: aboutMembers, group: version}, expr: expr, add: add}
}

func (s *service) info(join rules.VersionJoin) selection {
	info := selection{metric: join.MetricName, offset: s.shift}
	for _, name := range join.SharedLabels {
		if value, isSelected := s.Selection.LabelMatchers[name]; isSelected {
			info = info.with(&labels.Matcher{Name: name, Value: value})
		}
	}
	return info
}
