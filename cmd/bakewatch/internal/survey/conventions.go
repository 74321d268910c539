package survey

import (
	_ "embed"
	"fmt"
	"regexp"

	"github.com/BurntSushi/toml"
)

//go:embed conventions.toml
var conventionsTOML string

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
	Counters        string             `toml:"counters"`
	OtherCounters   string             `toml:"other_counters"`
	Joins           []joinConvention   `toml:"join"`
	Statuses        []statusConvention `toml:"status"`
}

type joinConvention struct {
	Metric, Except string
	On, Labels     []string
}

type statusConvention struct {
	Labels []string
	Values anchoredPattern
	Errors string
}

// anchoredPattern matches whole texts, as the regular expressions of PromQL do.
type anchoredPattern struct{ *regexp.Regexp }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *anchoredPattern) UnmarshalText(text []byte) (err error) {
	p.Regexp, err = regexp.Compile("^(?:" + string(text) + ")$")
	return err
}

var conventions = mustParseConventions()

func mustParseConventions() (c labelConventions) {
	if meta, err := toml.Decode(conventionsTOML, &c); err != nil || len(meta.Undecoded()) > 0 {
		panic(fmt.Sprint("conventions.toml: ", err, meta.Undecoded()))
	}
	return c
}
