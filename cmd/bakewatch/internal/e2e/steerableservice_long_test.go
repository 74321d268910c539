//go:build long

package e2e

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// steerableService is a service that exists only as metrics. A story steers what they say. Nothing is random, so that a
// story always goes the same way.
type steerableService struct {
	name               string
	requestsPerSecond  float64
	runningVersions    []*steerableVersion // the one that was deployed last is the last
	behaviorsByVersion map[string]steerableBehavior
	startedPodCount    int
	scrapeCount        int
	extraLabels        map[string]string // of all its series, from now on
}

// steerableVersion is a version that runs in some pods.
type steerableVersion struct {
	name         string
	trafficShare float64 // of the service's requests
	pods         []*steerablePod
}

// steerableBehavior is what a version does. The zero value is a version without any fault.
type steerableBehavior struct {
	errorShare                 float64 // of its requests
	slowShare                  float64 // of its requests; they take 2s instead of 80ms
	restartsPerSecondOfAllPods float64 // of all its pods together
	processesPerPod            float64 // behind each pod's address; every scrape reads the counters of the next one; 0: one
	tornScrapeShare            float64 // of scrapes that read a histogram while it changes
}

// steerablePod counts the requests of one pod. Its metrics are the counts rounded down.
type steerablePod struct {
	name                                                          string
	succeededRequests, failedRequests, fastRequests, slowRequests float64
	restarts                                                      float64
}

const podsPerSteerableVersion = 2

// newSteerableService returns a service without a version.
func newSteerableService(name string) *steerableService {
	return &steerableService{name: name, behaviorsByVersion: map[string]steerableBehavior{}, extraLabels: map[string]string{}}
}

// steer changes the service's traffic and the version's behavior by options such as requests=50/s and errors=30%.
// Traffic stays as it is if no option sets it. Without options, the version has no fault.
func (s *steerableService) steer(version string, options []string) error {
	behavior := steerableBehavior{}
	for _, option := range options {
		name, text, _ := strings.Cut(option, "=")
		target, known := map[string]*float64{
			"requests": &s.requestsPerSecond, "errors": &behavior.errorShare, "slow": &behavior.slowShare,
			"restarts": &behavior.restartsPerSecondOfAllPods, "processes": &behavior.processesPerPod, "torn": &behavior.tornScrapeShare,
		}[name]
		if !known {
			return fmt.Errorf("unknown option %q: use requests, errors, slow, restarts, processes or torn", name)
		}
		value, err := parseStoryNumber(text)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		*target = value
	}
	s.behaviorsByVersion[version] = behavior
	return nil
}

// parseStoryNumber returns 0.3 for "30%", 50 for "50/s", 0.1 for "6/m" and 4 for "4".
func parseStoryNumber(text string) (float64, error) {
	factor := 1.
	for suffix, f := range map[string]float64{"%": 1. / 100, "/s": 1, "/m": 1. / 60} {
		if number, found := strings.CutSuffix(text, suffix); found {
			text, factor = number, f
		}
	}
	value, err := strconv.ParseFloat(text, 64)
	return value * factor, err
}

// deploy gives a version a share of the traffic, from 0 to 1. With all of it, the other versions are gone. Pods that
// run already keep their counters.
func (s *steerableService) deploy(version string, trafficShare float64) {
	deployed := &steerableVersion{name: version}
	others := slices.Clone(s.runningVersions)
	if i := slices.IndexFunc(others, func(v *steerableVersion) bool { return v.name == version }); i >= 0 {
		deployed = others[i]
		others = slices.Delete(others, i, i+1)
	}
	for len(deployed.pods) < podsPerSteerableVersion {
		s.startedPodCount++
		deployed.pods = append(deployed.pods, &steerablePod{name: fmt.Sprintf("%s-%d", s.name, s.startedPodCount)})
	}
	deployed.trafficShare = trafficShare
	if trafficShare == 1 {
		others = nil
	}
	shareOfOthers := 0.
	for _, v := range others {
		shareOfOthers += v.trafficShare
	}
	for _, v := range others {
		v.trafficShare *= (1 - trafficShare) / shareOfOthers
	}
	s.runningVersions = append(others, deployed)
}

func (s *steerableService) liveVersion() string {
	if len(s.runningVersions) == 0 {
		return ""
	}
	return s.runningVersions[len(s.runningVersions)-1].name
}

// countRequestsDuring counts the requests of some time.
func (s *steerableService) countRequestsDuring(duration time.Duration) {
	for _, v := range s.runningVersions {
		requests := s.requestsPerSecond * v.trafficShare * duration.Seconds() / float64(len(v.pods))
		behavior := s.behaviorsByVersion[v.name]
		for _, p := range v.pods {
			restarts := p.restarts + behavior.restartsPerSecondOfAllPods*duration.Seconds()/float64(len(v.pods))
			if math.Floor(restarts) > math.Floor(p.restarts) {
				*p = steerablePod{name: p.name}
			}
			p.restarts = restarts
			p.failedRequests += requests * behavior.errorShare
			p.succeededRequests += requests * (1 - behavior.errorShare)
			p.slowRequests += requests * behavior.slowShare
			p.fastRequests += requests * (1 - behavior.slowShare)
		}
	}
}

// seriesValue is a series such as `up{job="shop"}` and its current value.
type seriesValue struct {
	series string
	value  float64
}

// collectMetrics returns what one scrape reads: every series with its value.
func (s *steerableService) collectMetrics() (metrics []seriesValue) {
	s.scrapeCount++
	for _, v := range s.runningVersions {
		for _, p := range v.pods {
			metrics = append(metrics, s.collectPodMetrics(v, *p)...)
		}
		metrics = append(metrics, s.collectRecordedRates(v)...)
	}
	return metrics
}

func (s *steerableService) collectPodMetrics(v *steerableVersion, p steerablePod) (metrics []seriesValue) {
	behavior := s.behaviorsByVersion[v.name]
	p = p.countersOfOneProcess(int(behavior.processesPerPod), s.scrapeCount)
	podLabels := map[string]string{"job": s.name, "instance": p.name + ":8080", "pod": p.name, "version": v.name}
	maps.Copy(podLabels, s.extraLabels)
	labels := formatLabels(podLabels)
	add := func(metric string, value float64, moreLabels ...string) {
		metrics = append(metrics, seriesValue{formatSeries(metric, labels, moreLabels...), math.Floor(value)})
	}
	add("up", 1)
	add("http_requests_total", p.succeededRequests, "code", "200")
	if p.failedRequests >= 1 { // like real services, which have no such series before the first error
		add("http_requests_total", p.failedRequests, "code", "500")
	}
	fast, all := math.Floor(p.fastRequests), math.Floor(p.fastRequests)+math.Floor(p.slowRequests)
	if scrape := float64(s.scrapeCount); math.Floor(scrape*behavior.tornScrapeShare) > math.Floor((scrape-1)*behavior.tornScrapeShare) {
		fast++ // a request was counted between the first buckets and the others
	}
	for edge, count := range map[string]float64{"0.1": fast, "0.5": fast, "1": fast, "2.5": all, "+Inf": all} {
		add("http_request_duration_seconds_bucket", count, "le", edge)
	}
	add("http_request_duration_seconds_count", all)
	labels = formatLabels(map[string]string{"job": "kube-state-metrics", "pod": p.name, "container": s.name})
	add("kube_pod_container_status_restarts_total", p.restarts)
	return metrics
}

// countersOfOneProcess returns the counters of one of several processes, which have served a little more or less each.
func (p steerablePod) countersOfOneProcess(processes, scrape int) steerablePod {
	if processes < 2 {
		return p
	}
	share := (1 + 0.1*float64(scrape%processes)) / float64(processes)
	p.succeededRequests, p.failedRequests, p.fastRequests, p.slowRequests = p.succeededRequests*share, p.failedRequests*share, p.fastRequests*share, p.slowRequests*share
	return p
}

// collectRecordedRates returns the requests per second as a recording rule stores them.
func (s *steerableService) collectRecordedRates(v *steerableVersion) []seriesValue {
	rate, errorShare := s.requestsPerSecond*v.trafficShare, s.behaviorsByVersion[v.name].errorShare
	versionLabels := formatLabels(map[string]string{"job": s.name, "version": v.name})
	return []seriesValue{
		{formatSeries("job:http_requests:rate1m", versionLabels, "code", "200"), rate * (1 - errorShare)},
		{formatSeries("job:http_requests:rate1m", versionLabels, "code", "500"), rate * errorShare},
	}
}

// formatSeries returns `metric{name="value",…}`.
func formatSeries(metric, labels string, moreLabels ...string) string {
	for pair := range slices.Chunk(moreLabels, 2) {
		labels += "," + pair[0] + "=" + strconv.Quote(pair[1])
	}
	return metric + "{" + labels + "}"
}

func formatLabels(labels map[string]string) string {
	pairs := make([]string, 0, len(labels))
	for name, value := range labels {
		pairs = append(pairs, name+"="+strconv.Quote(value))
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}
