package survey

import (
	_ "embed"
	"fmt"
	"regexp"
	"slices"

	"github.com/BurntSushi/toml"

	"github.com/bakewatch/bakewatch/internal/judge/read"
)

//go:embed conventions.toml
var conventionsTOML string

//go:embed shapes.toml
var shapesTOML string

// labelConventions is conventions.toml, which explains the fields.
type labelConventions struct {
	NameLabels      []string           `toml:"name_labels"`
	SharedJobs      anchoredPattern    `toml:"shared_jobs"`
	ScopeLabels     []string           `toml:"scope_labels"`
	NonProduction   anchoredPattern    `toml:"non_production"`
	ProcessLabels   []string           `toml:"process_labels"`
	NamespaceLabels []string           `toml:"namespace_labels"`
	PodLabels       []string           `toml:"pod_labels"`
	OwnPodLabels    []string           `toml:"own_pod_labels"`
	OwnerLabels     []string           `toml:"owner_labels"`
	VersionLabels   []string           `toml:"version_labels"`
	NoVersion       anchoredPattern    `toml:"no_version"`
	StandInLabels   []string           `toml:"stand_in_labels"`
	ProbeRoutes     anchoredPattern    `toml:"probe_routes"`
	Joins           []joinConvention   `toml:"join"`
	Statuses        []statusConvention `toml:"status"`
}

// shapeConventions is shapes.toml, which explains the fields.
type shapeConventions struct {
	Counters          string                     `toml:"counters"`
	Durations         anchoredPattern            `toml:"durations"`
	HasUnit           anchoredPattern            `toml:"has_unit"`
	ProbesOf          string                     `toml:"probes_of"`
	RouteLabels       []string                   `toml:"route_labels"`
	OtherRouteLabels  []string                   `toml:"other_route_labels"`
	ProbePaths        anchoredPattern            `toml:"probe_paths"`
	ProbeNames        map[string]anchoredPattern `toml:"probe_names"`
	Exporter          anchoredPattern            `toml:"exporter"`
	ProgramUp         anchoredPattern            `toml:"program_up"`
	MonitoringJobs    anchoredPattern            `toml:"monitoring_jobs"`
	MonitoringMetrics anchoredPattern            `toml:"monitoring_metrics"`
	Proxies           proxyConventions           `toml:"proxies"`
	Blackbox          blackboxConventions        `toml:"blackbox"`
	Words             wordConventions            `toml:"words"`
	Statuses          []statusConvention         `toml:"status"`
}

type wordConventions struct {
	Requests, Work, Failures, Refusals, Successes, Fillers, Outgoing, Serving, Internals, Admin anchoredPattern

	NoWork        anchoredPattern `toml:"no_work"`
	OtherVersions anchoredPattern `toml:"other_versions"`
}

type proxyConventions struct {
	Labels, Presets   []string
	Names, Forwarding anchoredPattern
	Unavailable       string
	Ignored           map[string]string
	Unplanned         []unplannedTraffic

	OtherNames     anchoredPattern `toml:"other_names"`
	ProcessMetrics anchoredPattern `toml:"process_metrics"`
	NoApplication  anchoredPattern `toml:"no_application"`
}

type unplannedTraffic struct {
	Series, Label, Suffix, Reason string
	Name                          anchoredPattern
}

type blackboxConventions struct {
	Words, Loopback anchoredPattern

	TargetLabel    string          `toml:"target_label"`
	CommonNames    anchoredPattern `toml:"common_names"`
	PrivateDomains anchoredPattern `toml:"private_domains"`
}

type joinConvention struct {
	Metric, Except string
	On, Labels     []string
	AnyLabel       *anchoredPattern `toml:"any_label"` // instead of Labels
}

type statusConvention struct {
	Labels []string
	Values anchoredPattern
	Errors string
	// Successes is instead of Errors: all other values are errors.
	Successes string
	// Protocol means that the values are those of answers to requests.
	Protocol bool
}

// anchoredPattern matches whole texts, as the regular expressions of PromQL do.
type anchoredPattern struct {
	*regexp.Regexp
	text string
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *anchoredPattern) UnmarshalText(text []byte) (err error) {
	p.text = string(text)
	p.Regexp, err = regexp.Compile("^(?:" + p.text + ")$")
	return err
}

var (
	conventions = mustParse[labelConventions](conventionsTOML)
	shapes      = mustParse[shapeConventions](shapesTOML)
	isForeign   = regexp.MustCompile("^(?:" + read.ForeignMetrics + ")$").MatchString
	httpStatus  = conventions.Statuses[0]
	// guessedStatuses are more than a preset's, because a guess has no power until a person has seen it.
	guessedStatuses = slices.Concat(filter(conventions.Statuses, func(s statusConvention) bool { return s.Protocol }), shapes.Statuses)
)

func mustParse[T any](text string) (parsed T) {
	if meta, err := toml.Decode(text, &parsed); err != nil || len(meta.Undecoded()) > 0 {
		panic(fmt.Sprintf("%T: %v %v", parsed, err, meta.Undecoded()))
	}
	return parsed
}
