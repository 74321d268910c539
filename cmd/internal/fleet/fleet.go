// Package fleet generates the metrics of 30 services over some weeks, with their deployments. A few deployments are
// bad, and a person rolls them back. The same Config always gives the same samples, and another End only shifts them.
// It is for tests and trials, and is no part of the daemon.
//
// Start reading at fleet.toml, then New.
package fleet

import (
	_ "embed"
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/BurntSushi/toml"
)

//go:embed fleet.toml
var fleetTOML string

// ScrapeInterval is the time between two samples of a series.
const ScrapeInterval = time.Minute

// Config says how much to generate.
type Config struct {
	End      time.Time
	Duration time.Duration
	// ServiceCount takes the first services of fleet.toml; 0: all. Beyond those, they repeat with a number in the name.
	ServiceCount int
	// HasAllPresets adds a service for each preset that the 30 don't use.
	HasAllPresets bool
}

// Fleet is the services with their deployments.
type Fleet struct {
	start, end time.Time
	services   []service
}

type instrumentation struct {
	Labels               string
	Counters, Histograms map[requestOutcome]string
	Info                 []string
	Milliseconds, Shared bool
}

type versionSource struct {
	Labels      string
	Pod         []string
	ReplicaSets bool `toml:"replica_sets"`
}

type service struct {
	Name, Uses, Versions string
	Rate                 float64
	Pods                 int
	Rolling              bool
	Bad                  regression

	index           int
	instrumentation instrumentation
	versionSource   versionSource
	rollouts        []rollout
}

type regression struct {
	At, Failing, Slower float64
	RolledBackAfter     time.Duration `toml:"rolled_back_after"`
}

// New plans the deployments.
func New(c Config) (*Fleet, error) {
	var file struct {
		Instrumentation map[string]instrumentation
		Versions        map[string]versionSource
		Fleet           struct{ Services, More []service }
	}
	if meta, err := toml.Decode(fleetTOML, &file); err != nil || len(meta.Undecoded()) > 0 {
		return nil, fmt.Errorf("fleet.toml has unknown keys %v, or an error: %w", meta.Undecoded(), err)
	}
	if c.Duration < ScrapeInterval || c.ServiceCount < 0 {
		return nil, fmt.Errorf("can't generate %d services for %s", c.ServiceCount, c.Duration)
	}
	end, listed := c.End.UTC().Truncate(ScrapeInterval), file.Fleet.Services
	if c.HasAllPresets {
		listed = append(listed, file.Fleet.More...)
	}
	f := &Fleet{start: end.Add(-c.Duration.Truncate(ScrapeInterval)), end: end}
	if c.ServiceCount == 0 {
		c.ServiceCount = len(listed)
	}
	for i := range c.ServiceCount {
		s := listed[i%len(listed)]
		if i >= len(listed) {
			s.Name += "-" + strconv.Itoa(i/len(listed)+1)
		}
		s.index, s.Pods, s.instrumentation, s.versionSource = i, max(s.Pods, 1), file.Instrumentation[s.Uses], file.Versions[s.Versions]
		s.rollouts = s.planRollouts(f.end.Sub(f.start))
		f.services = append(f.services, s)
	}
	return f, nil
}

// Deployment is a change of a service's version.
type Deployment struct {
	Time             time.Time
	Service, Version string
	IsBad            bool
}

// Deployments returns all deployments by time. A rollback is a deployment of the previous version.
func (f *Fleet) Deployments() (all []Deployment) {
	for _, s := range f.services {
		for _, r := range s.rollouts[1:] {
			all = append(all, Deployment{Time: f.start.Add(r.at), Service: s.Name, Version: r.version, IsBad: r.isBad})
		}
	}
	slices.SortStableFunc(all, func(a, b Deployment) int { return a.Time.Compare(b.Time) })
	return all
}

// WriteDeploymentsCSV writes Deployments with the columns time, service, version and bad.
func (f *Fleet) WriteDeploymentsCSV(w io.Writer) error {
	rows := [][]string{{"time", "service", "version", "bad"}}
	for _, d := range f.Deployments() {
		rows = append(rows, []string{d.Time.Format(time.RFC3339), d.Service, d.Version, strconv.FormatBool(d.IsBad)})
	}
	return csv.NewWriter(w).WriteAll(rows)
}
