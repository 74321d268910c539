// Package survey asks a Prometheus which services it has, and how a plan can measure them. It knows instrumentations
// from presets, and guesses the others by the shapes in shapes.toml. Label names are in conventions.toml. It never
// writes, and it asks about many services in each query.
//
// Start reading at Survey.FindServices.
package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

// ErrUnknownName is that of a service in OnlyServices that wasn't found.
var ErrUnknownName = errors.New("no target and no preset's requests have this name now; run init without names to see all")

// Survey says what to ask, and where.
type Survey struct {
	QueryInstant   func(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult
	PrometheusName string
	Now            time.Time
	Presets        []configs.Preset
	// OnlyServices limits the survey; empty: all.
	OnlyServices []string

	// serviceLabelByJob has the label that names the services of each scraped job.
	serviceLabelByJob map[string]string
	probes            []Probe
}

// Service is a name with the ways to measure it, the best first.
type Service struct {
	Name       string
	Candidates []*Candidate
	// Err says why it can have no plan.
	Err error
	// NoPlanReason is set for a service that is only listed, such as a job of the monitoring. That is no error.
	NoPlanReason string
	Scans        Scans
	Blackbox     Blackbox
	// UnreadJob is the service's own job, if another process counts for the service and that job adds nothing.
	UnreadJob UnreadJob
	// IsSeenByProxy means that NoPlanReason is about what a proxy counts for it.
	IsSeenByProxy bool

	hasNoStatus bool
}

// Candidate is the series of one service in one instrumentation and one scope, such as a namespace.
type Candidate struct {
	// Preset has no name if it is made from Guess.
	Preset configs.Preset
	Guess  Guess
	// Labels select the series. An empty value means that they lack the label.
	Labels map[string]string
	// ServiceLabel is the one of Labels that holds the service's name.
	ServiceLabel string
	// Match is for the plan's [select].
	Match map[string]string
	// ErrorsSelector is the preset's unless the status has another label; "": nothing marks errors.
	ErrorsSelector string
	HasHistogram   bool
	HasOnlyMean    bool // the histogram has no buckets
	// HasUnversionedHistogram means that there are buckets, but without the requests' version.
	HasUnversionedHistogram bool
	// VersionSources has the best first.
	VersionSources []VersionSource
	// UnprovenVersions are only offered to people, because they weren't seen to change.
	UnprovenVersions []VersionSource
	// ScrapeInterval is 0 if there are too few samples yet.
	ScrapeInterval    time.Duration
	RequestsPerSecond float64
	Owner             string
	HasOnlyProbes     bool
	// LikelyProbes are routes that behave like probes, but that the preset counts.
	LikelyProbes []string
	// Proxy is the job that counts for the service, if no preset knows it.
	Proxy        string
	Applications Applications
	// Front is what a proxy counts for the service, if a plan reads that beside these series of the service's own job.
	Front *Candidate
	Route GatewayRoute

	serviceName string
	seriesCount float64
	hasRoutes   bool
	statuses    []rules.Sample
	examples    seriesHistory
	inventory   inventory
	err         error
	// countsExceptions means that another candidate misses errors that this one counts.
	countsExceptions bool
	// isOwnJob means that a proxy counts for the service too.
	isOwnJob bool
}

// FindServices returns the services that have series now, by name. Parts that can't be read are services with an
// error. It fails if the server doesn't answer at all.
func (s Survey) FindServices(ctx context.Context) ([]Service, error) {
	var errProbes error
	s.probes, errProbes = s.listProbes(ctx)
	byName, unreadable, err := s.findByName(ctx, s.OnlyServices)
	if err != nil {
		return nil, err
	}
	all, err := s.widen(ctx, byName)
	if err != nil {
		return nil, err
	}
	for _, name := range filter(s.OnlyServices, func(name string) bool { return byName[name].Name == "" }) {
		byName[name] = Service{Name: name, Err: ErrUnknownName}
	}
	if len(s.probes) > 0 && len(unreadable) == 0 { // or a probe would stand in for a preset that fits
		s.addProbes(ctx, byName, all)
	}
	if len(unreadable) == 0 { // or it would list services that a preset fits
		s.addUnplannedTraffic(ctx, byName)
		s.addConnections(ctx, byName)
	}
	if errProbes != nil {
		byName["all probes"] = Service{Name: "all probes", NoPlanReason: "they couldn't be listed: " + errProbes.Error()}
	}
	services := slices.SortedFunc(maps.Values(byName), func(a, b Service) int {
		return cmp.Or(cmp.Compare(a.NoPlanReason, b.NoPlanReason), cmp.Compare(a.Name, b.Name))
	})
	s.findScans(ctx, services)
	return append(services, unreadable...), ctx.Err()
}

// widen returns the services that weren't asked for too, if one of them may be the proxy or the owner of a probe.
// It gives the named services what their proxies count.
func (s Survey) widen(ctx context.Context, named map[string]Service) (map[string]Service, error) {
	weak := filter(s.OnlyServices, func(name string) bool { return named[name].needsProxy() })
	if len(s.OnlyServices) == 0 || len(weak)+len(s.probes) == 0 {
		return maps.Clone(named), nil
	}
	wide := s
	wide.OnlyServices = nil
	all, _, err := wide.findByName(ctx, s.OnlyServices)
	if err != nil {
		return nil, err
	}
	for _, name := range filter(weak, func(name string) bool { return all[name].isBehindProxy() }) {
		named[name] = all[name]
	}
	maps.Copy(all, named)
	return all, nil
}

// findByName takes the names of applications to look for behind proxies, besides those that are sure.
func (s Survey) findByName(ctx context.Context, applications []string) (byName map[string]Service, unreadable []Service, _ error) {
	targets, errTargets := s.surveyOfTargets().listCandidates(ctx)
	s.serviceLabelByJob = findServiceLabels(targets)
	var all []*Candidate
	for _, preset := range slices.DeleteFunc(slices.Clone(s.Presets), countsConnections) {
		candidates, err := s.findCandidates(ctx, preset)
		if failed, ok := errors.AsType[*rules.QueryError](err); ok && failed.Reason != rules.QueryResultTooLarge {
			return nil, nil, failed.Err
		}
		if err != nil {
			unreadable = append(unreadable, Service{Name: "preset " + preset.Name, Err: err})
		}
		all = append(all, candidates...)
	}
	byName = map[string]Service{}
	for name, candidates := range groupByService(all) {
		byName[name] = rankCandidates(name, candidates)
	}
	if len(unreadable) == 0 { // or a guess would stand in for a preset that fits
		s.addScrapedServices(ctx, byName, targets)
		s.addApplications(ctx, byName, applications)
		s.addOwnJobs(ctx, byName, targets)
	}
	if errTargets != nil {
		byName["other jobs"] = Service{Name: "other jobs", NoPlanReason: "they couldn't be listed: " + errTargets.Error()}
	}
	return byName, unreadable, nil
}

func groupByService(candidates []*Candidate) map[string][]*Candidate {
	byName := map[string][]*Candidate{}
	for _, c := range candidates {
		byName[c.serviceName] = append(byName[c.serviceName], c)
	}
	return byName
}

// KeepBusiest leaves out the measurable services beyond a limit, and returns how many there were in all.
func KeepBusiest(services []Service, limit int) (kept []Service, count int) {
	isMeasurable := func(s Service) bool { return s.Err == nil && s.NoPlanReason == "" }
	ranked := filter(services, isMeasurable)
	slices.SortStableFunc(ranked, func(a, b Service) int {
		return cmp.Compare(b.outermost().RequestsPerSecond, a.outermost().RequestsPerSecond)
	})
	return slices.Concat(ranked[:min(limit, len(ranked))], filter(services, func(s Service) bool { return !isMeasurable(s) })), len(ranked)
}

func (s Survey) findCandidates(ctx context.Context, preset configs.Preset) ([]*Candidate, error) {
	i, err := parseInstrumentation(preset)
	if err != nil {
		return nil, err
	}
	p := presetSurvey{Survey: s, instrumentation: i}
	candidates, err := p.listCandidates(ctx)
	if err != nil {
		return nil, err
	}
	p.findErrorsSelectors(ctx, candidates)
	usable := filter(candidates, func(c *Candidate) bool { return c.ErrorsSelector != "" })
	p.examine(ctx, usable)
	p.guessMissingHistograms(ctx, usable)
	for _, c := range candidates {
		if c.err != nil {
			c.err = fmt.Errorf("%s: %w", i.requests.Metric, c.err)
		}
	}
	return joinRoutes(candidates), nil
}

// presetSurvey is the part of a survey about one instrumentation.
type presetSurvey struct {
	Survey
	instrumentation
}

// examine finds all that a plan needs besides the errors.
func (p presetSurvey) examine(ctx context.Context, candidates []*Candidate) {
	p.examineProcesses(ctx, candidates)
	p.findHistograms(ctx, candidates)
	p.measureTraffic(ctx, candidates)
	p.findRoutes(ctx, candidates)
	p.findUsers(ctx, candidates)
	p.findLikelyProbes(ctx, candidates)
}

// examineProcesses is the part of examine that any series of a process can tell.
func (p presetSurvey) examineProcesses(ctx context.Context, candidates []*Candidate) {
	p.readExamples(ctx, candidates)
	p.findVersionSources(ctx, candidates)
	p.measureScrapeIntervals(ctx, candidates)
}

// filter returns the items to keep, in a new slice.
func filter[T any](items []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !keep(item) })
}
