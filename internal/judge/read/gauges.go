package read

import (
	"cmp"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const startTimeMetric = "process_start_time_seconds"

// sighting is what one step's samples show of an instance.
type sighting struct {
	picture.Instance
	isTarget, isEnding bool
	target             place
	namedVersion       string  // by its target
	startedAt          float64 // in Unix seconds; 0: unknown

	hasSeries bool // of requests, also if it is down
	// total is its requests since it started, and stamp when that was sampled.
	total, stamp    float64
	ofUsers         float64 // in this step
	hasSeriesFallen bool
	hasOldSeries    bool // otherwise they all have other labels now, as after a deployment in place
	isBehind        bool // see owner.isBehind
}

func (s *stream) sight(name string) *sighting {
	if s.sightings[name] == nil {
		s.sightings[name] = &sighting{Instance: picture.Instance{Name: name}}
	}
	return s.sightings[name]
}

// instanceFeed ignores values that aren't usable.
func (s *stream) instanceFeed(about subject, expr string, add func(*sighting, rules.Sample)) feed {
	return feed{topic: topic{subject: about}, expr: expr, add: func(one rules.Sample) {
		if isAmount(one.Value) {
			add(s.sight(one.Labels["instance"]), one)
		}
	}}
}

// fresh leaves out series without a recent sample. Without a staleness marker, Prometheus repeats the last one for minutes.
func (s *stream) fresh(series selection) string {
	if s.isPast || s.MaxSampleAge == 0 {
		return series.String()
	}
	return series.String() + " and " + series.over("count_over_time", s.MaxSampleAge)
}

// targetFeeds don't select the version, because a dead instance can't name it.
func (s *stream) targetFeeds() (feeds []feed) {
	if s.Targets != nil {
		sorter := s.newSorter(s.Targets, s.wanted)
		up := aggregate("max", union(s.ownerLabels, []string{"node"}), s.fresh(s.all(s.Targets)))
		feeds = append(feeds, s.instanceFeed(aboutTargets, up, func(i *sighting, one rules.Sample) { s.addTarget(i, one, sorter) }))
	}
	if s.Targets != nil || s.Usage != nil {
		starts := aggregate("max", []string{"instance"}, s.all(cmp.Or(s.Targets, s.Requests)).named(startTimeMetric).String())
		feeds = append(feeds, s.instanceFeed(aboutTargets, starts, func(i *sighting, one rules.Sample) { i.startedAt = one.Value }))
	}
	if s.Healthy != nil { // the replicas of a proxy see the same backends
		backends := aggregate("max", []string{"server", "upstream", "url"}, s.fresh(s.all(s.Healthy)))
		feeds = append(feeds, feed{topic: topic{subject: aboutTargets}, expr: backends, add: func(one rules.Sample) {
			s.now.Proxy.Backends = append(s.now.Proxy.Backends, one.Value)
			s.addTenant(cmp.Or(one.Labels["url"], one.Labels["upstream"], one.Labels["server"]), one, true)
		}})
	}
	return feeds
}

func (s *stream) addTarget(i *sighting, up rules.Sample, t *sorter) {
	if i.isTarget && !i.IsDown {
		return // a target that got other labels has two series for a while
	}
	host := i.Name
	if port := strings.LastIndex(host, ":"); port > 0 {
		host = host[:port]
	}
	s.addTenant(i.Name, up, false)
	i.isTarget, i.IsDown = true, up.Value == 0
	i.Host, i.Pod = cmp.Or(up.Labels["node"], host, "?"), up.Labels["pod"]
	i.target, i.namedVersion = s.placeOf(t, up.Labels), up.Labels[s.Selection.VersionLabel]
}

// podFeeds ask kube-state-metrics about the targets that are down.
func (s *stream) podFeeds() []feed {
	if s.Targets == nil || !s.layout.hasPods {
		return nil
	}
	mark := func(state picture.PodState) func(*sighting, rules.Sample) {
		return func(i *sighting, _ rules.Sample) { i.PodState = max(i.PodState, state) }
	}
	return []feed{
		s.instanceFeed(aboutPods, s.downPodsAmong("kube_pod_deletion_timestamp"), func(i *sighting, _ rules.Sample) { i.isEnding = true }),
		s.instanceFeed(aboutPods, s.downPodsAmong("kube_pod_init_container_status_running == 1"), mark(picture.PodInitializing)),
		s.instanceFeed(aboutPods, s.downPodsAmong(`kube_pod_status_ready{condition="true"} == 1`), mark(picture.PodReady)),
		s.instanceFeed(aboutPods, s.downPodsAmong(failingPods), mark(picture.PodFailing)),
	}
}

const failingPods = `kube_pod_container_status_waiting_reason{reason=~"CrashLoopBackOff|.*Image.*|CreateContainerConfigError"} == 1`

func (s *stream) downPodsAmong(pods string) string {
	return aggregate("max", []string{"instance", "namespace", "pod"}, s.all(s.Targets).String()) + " == 0 and on (namespace, pod) " + pods
}

func (s *service) unscoped(selector *promql.Selector) selection {
	return selection{metric: selector.MetricName(), matchers: selector.Matchers(), offset: s.shift}
}

// proxyFeeds count at the busiest proxy. It may have any number of series, so the server sums them.
func (s *stream) proxyFeeds() []feed {
	proxy := s.layout.proxy
	if proxy == nil {
		return nil
	}
	count := func(selector *promql.Selector, q quantity) feed {
		expr := aggregate("sum", nil, s.increase(metric{}, s.unscoped(selector), topic{subject: aboutAnswers}))
		return feed{topic: topic{subject: aboutProxy}, expr: expr, add: func(one rules.Sample) {
			if isAmount(one.Value) {
				setAnswers(&s.now.Proxy.Answers, q, one.Value)
			}
		}}
	}
	return []feed{count(proxy.Requests, requests), count(proxy.Errors, failed)}
}
