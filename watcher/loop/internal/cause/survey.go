package cause

import (
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/suspect"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// maxRecentDeploymentAge is how old a deployment may be to be a possible cause: a watch may last a
// day, and the cause may be an hour older.
const maxRecentDeploymentAge = 25 * time.Hour

// maxServicesPerHost is for services that report through one collector, so that all seem to share a host.
const maxServicesPerHost = 50

// environmentSurvey is what the attribution of any breach needs to know of all lanes of an environment. An outage may
// breach thousands of watches, and each can't walk through all others.
type environmentSurvey struct {
	takenAt              time.Time
	deploymentsByTime    []recentDeployment
	deploymentsByService map[string][]recentDeployment
	servicesByHost       map[string][]string // whose instances a breach has made known
	outageSince          time.Time           // of the oldest ruling about a shared outage; zero: there is none
	timeToForgetOutage   time.Duration       // the longest of the watches with such a ruling
}

type recentDeployment struct {
	lane                     rules.LaneID
	version                  string
	liveSince                time.Time
	isLikelyCauseOfOwnBreach bool // and nothing else is known to be the cause
}

// surveyEnvironment may return an earlier survey: see DropOldSurveys.
func (f *Finder) surveyEnvironment(environment string, now time.Time) *environmentSurvey {
	if s := f.surveys[environment]; s != nil {
		return s
	}
	s := &environmentSurvey{takenAt: now, deploymentsByService: map[string][]recentDeployment{}, servicesByHost: map[string][]string{}}
	for h := range f.Lanes.Everywhere(0) {
		if h.ID.Environment == environment {
			s.addLane(h, now)
		}
	}
	slices.SortFunc(s.deploymentsByTime, func(a, b recentDeployment) int { return a.liveSince.Compare(b.liveSince) })
	f.surveys[environment] = s
	return s
}

// DropOldSurveys keeps a survey longer if there are many lanes, because each 1,000 take about 4ms to survey. Call it
// at every tick.
func (f *Finder) DropOldSurveys(now time.Time) {
	lifetime := tasks.TickInterval * time.Duration(1+f.Lanes.Len()/1000)
	maps.DeleteFunc(f.surveys, func(_ string, s *environmentSurvey) bool { return now.Sub(s.takenAt).Abs() >= lifetime })
}

func (s *environmentSurvey) addLane(h *lanes.State, now time.Time) {
	service, deployments := h.ID.Service, recentDeployments(h, now)
	s.deploymentsByTime, s.deploymentsByService[service] = append(s.deploymentsByTime, deployments...), append(s.deploymentsByService[service], deployments...)
	s.addHosts(h)
	if h.OpenWatch == nil {
		return
	}
	if outage := h.OpenWatch.Ruling.BreachAttribution().SharedOutage; outage != nil {
		s.timeToForgetOutage = max(s.timeToForgetOutage, timeUntilRulesForget(h.OpenWatch.Plan))
		if s.outageSince.IsZero() || outage.Since.Before(s.outageSince) {
			s.outageSince = outage.Since
		}
	}
}

func (s *environmentSurvey) addHosts(h *lanes.State) {
	for _, instance := range newVersionInstanceEventCounts(h) {
		host := hostOfInstance(instance.Name)
		if known := s.servicesByHost[host]; len(known) < maxServicesPerHost && !slices.Contains(known, h.ID.Service) {
			s.servicesByHost[host] = append(known, h.ID.Service)
		}
	}
}

// listOtherDeployments returns what suspect.BreachFacts.OtherDeployments needs, in the order of their lanes.
func (s *environmentSurvey) listOtherDeployments(h *lanes.State, facts suspect.BreachFacts) (others []recentDeployment) {
	related := map[string]bool{h.ID.Service: true}
	for _, service := range h.OpenWatch.Plan.DependsOn {
		related[service] = true
	}
	for _, instance := range facts.InstanceEventCountsByVersion.NewVersion {
		for _, service := range s.servicesByHost[hostOfInstance(instance.Name)] {
			related[service] = true
		}
	}
	for service := range related {
		others = append(others, s.deploymentsByService[service]...)
	}
	after, _ := facts.SuspectPeriod()
	later := s.deploymentsByTime[sort.Search(len(s.deploymentsByTime), func(i int) bool { return s.deploymentsByTime[i].liveSince.After(after) }):]
	if i := slices.IndexFunc(later, func(d recentDeployment) bool { return !related[d.lane.Service] }); i >= 0 {
		others = append(others, later[i])
	}
	slices.SortStableFunc(others, func(a, b recentDeployment) int { return lanes.CompareIDs(a.lane, b.lane) })
	return slices.DeleteFunc(others, func(d recentDeployment) bool { return d.lane == h.ID })
}

// recentDeployments returns the live version and those that were replaced or rolled back recently.
func recentDeployments(h *lanes.State, now time.Time) (all []recentDeployment) {
	oldest := now.Add(-maxRecentDeploymentAge)
	if w := h.OpenWatch; w != nil {
		if w.Deployment.OccurredAt.After(oldest) {
			all = append(all, recentDeployment{h.ID, w.Deployment.Version, w.Deployment.OccurredAt, w.IsLikelyCauseOfBreach()})
		}
	} else if h.Ledger.LiveSince.After(oldest) {
		all = append(all, recentDeployment{h.ID, h.Ledger.LiveVersion, h.Ledger.LiveSince, h.Ledger.DidLastWatchOfVersionEndBadly(h.Ledger.LiveVersion)})
	}
	for _, past := range slices.Backward(h.Ledger.PastWatches) {
		if !past.OpenedAt.After(oldest) {
			break
		}
		if h.OpenWatch == nil && past.Version == h.Ledger.LiveVersion {
			continue
		}
		all = append(all, recentDeployment{h.ID, past.Version, past.OpenedAt, h.Ledger.DidWatchEndBadly(past)})
	}
	return all
}
