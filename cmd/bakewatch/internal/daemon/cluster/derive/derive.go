// Package derive gives a plan to each workload that a [workloads.NAME] selects. It stores what the plans are derived
// from, so they outlast a restart while the cluster or Prometheus is away. Start at Deriver.derive.
package derive

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// Deriver is safe for concurrent use. Call Configure first.
type Deriver struct {
	Catalog configs.ComponentCatalog
	Store   Store // only for Restore and Run
	Query   func(context.Context, time.Time, []rules.Query) []rules.QueryResult
	Now     func() time.Time
	Log     *slog.Logger

	mu         sync.Mutex
	files      configs.LoadedConfig
	presets    []configs.Preset
	publish    func(Result)
	entries    map[key]*entry
	holders    map[rules.LaneID]*entry
	fitted     map[rules.LaneID]*entry // those with a plan file that selects their series
	stored     map[key]record
	isActive   bool             // the entries are newer than the store
	surveyErrs map[string]error // by Prometheus
	surveyedAt time.Time
}

// Result is what follows from the workloads.
type Result struct {
	Plans       []rules.Plan // the derived ones, and the plan files that change with their workload
	Unprotected []Unprotected
	// Obstacles say why the rollbacks of some lanes would fail. Their workloads are in Unprotected.
	Obstacles map[rules.LaneID]string
	Warnings  configs.Problems
}

// Unprotected is a workload without any plan, or without a way back.
type Unprotected struct {
	Source   string `json:"source"`
	Workload string `json:"workload"`
	Reason   string `json:"reason"`
	// Irreversible is the workload, if its annotation says so. The rollback of another must not move it then.
	Irreversible workload.ID `json:"-"`
}

func (e *entry) toUnprotected(reason string) Unprotected {
	u := Unprotected{Source: e.Source, Workload: e.String(), Reason: reason}
	if e.Reversible != "" && e.Reversible != "true" {
		u.Irreversible = e.ID
	}
	return u
}

type key struct {
	source string
	workload.ID
}

// record is what is stored of a workload.
type record struct {
	Source string `json:"source"`
	rollouts.Candidate
	Metrics configs.WorkloadMetrics `json:"metrics,omitzero"`
}

type entry struct {
	record
	prometheus  string
	rolledOutAt time.Time
	input       configs.Workload // of plan and problems
	inputLane   rules.LaneID     // likewise
	plan        rules.Plan
	problems    configs.Problems
	reason      string // why it is not protected
}

func (r record) toWorkload() configs.Workload {
	return configs.Workload{Source: r.Source, Kind: r.Kind, Namespace: r.Namespace, Name: r.Name, Labels: r.Labels, Watch: r.Watch, Template: r.Template, Reversible: r.Reversible, Release: r.Release, Annotations: r.Annotations}
}

// ToWorkload returns what a plan is derived from, without its metrics.
func ToWorkload(source string, c rollouts.Candidate) configs.Workload {
	return record{Source: source, Candidate: c}.toWorkload()
}

// Configure derives all plans from other files. It calls publish now and after each change, one call at a time.
func (d *Deriver) Configure(files configs.LoadedConfig, publish func(Result)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.files, d.publish, d.presets, d.surveyedAt = files, publish, files.DaemonConfig.PresetsWithErrorRate(d.Catalog), time.Time{}
	kept := map[key]*entry{}
	for k, e := range d.entries {
		if files.DaemonConfig.DerivesPlans(k.source) {
			kept[k] = &entry{record: e.record, reason: e.reason, rolledOutAt: e.rolledOutAt}
		}
	}
	d.entries = kept
	d.derive()
}

// ForSource takes the name of a source of events. If no block of the file is about it, it derives no plans, and only fits plan files.
func (d *Deriver) ForSource(file *configs.DaemonConfig, name string) rollouts.Deriver {
	return source{d, file, name}
}

type source struct {
	*Deriver
	file *configs.DaemonConfig
	name string
}

func (s source) LaneOf(c rollouts.Candidate) rules.LaneID {
	lane, _ := s.file.SelectWorkload(ToWorkload(s.name, c))
	return lane
}

func (s source) Update(all []rollouts.Candidate, isGone func(workload.ID) bool) map[rules.LaneID]workload.ID {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isActive = true
	isListed := map[workload.ID]bool{}
	derives := s.file.DerivesPlans(s.name)
	for _, c := range all {
		if mayFit := c.FileLane.Service != "" && !c.Annotations.IsZero(); !derives && !mayFit {
			continue
		}
		k := key{s.name, c.ID}
		e := cmp.Or(s.entries[k], &entry{})
		e.Source, e.Candidate, s.entries[k], isListed[c.ID] = s.name, c, e, true
	}
	maps.DeleteFunc(s.entries, func(k key, e *entry) bool {
		return k.source == s.name && !isListed[k.ID] && (isGone(k.ID) || s.LaneOf(e.Candidate) == rules.LaneID{})
	})
	s.derive()
	planned := map[rules.LaneID]workload.ID{}
	for lane, e := range s.holders {
		if e.Source == s.name {
			planned[lane] = e.ID
		}
	}
	return planned
}

// derive publishes what follows from the entries. It only loads the plans whose input has changed.
func (d *Deriver) derive() {
	result, absence := Result{Warnings: d.surveyWarnings()}, sync.OnceValue(survey.Survey{Presets: d.presets}.NewAbsenceQuery)
	d.holders = map[rules.LaneID]*entry{}
	for _, e := range d.listServices() {
		w := e.toWorkload()
		if ref := d.entries[key{e.Source, e.WorkloadRef}]; ref != nil && ref.Reversible != "" && ref.Reversible != "true" {
			w.Reversible = ref.Reversible // releases are applied there
		}
		lane, prometheus := d.files.DaemonConfig.SelectWorkload(w)
		d.addMetrics(&w, e, prometheus, absence)
		reason := d.loadPlan(e, w, lane)
		if reason == "" {
			d.holders[lane], result.Plans, result.Warnings = e, append(result.Plans, e.plan), append(result.Warnings, e.problems...)
		} else {
			result.Unprotected = append(result.Unprotected, e.toUnprotected(reason))
		}
		if reason != "" && reason != e.reason && lane.Service != "" {
			d.Log.Warn("a workload is not protected", "workload", e.String(), "reason", reason)
		}
		e.reason = reason
	}
	d.addFittedFiles(&result, absence)
	d.addFloatingImages(&result)
	slices.SortFunc(result.Unprotected, func(a, b Unprotected) int {
		return cmp.Or(cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Workload, b.Workload))
	})
	d.publish(result)
}

// listUnreferenced leaves out the workloads that only serve another.
func (d *Deriver) listUnreferenced() map[key]*entry {
	services := maps.Clone(d.entries)
	for k, e := range d.entries {
		delete(services, key{e.Source, e.WorkloadRef})
		if e.IsPrimary {
			delete(services, k)
		}
	}
	return services
}

// listServices leaves out what another plan covers. The oldest come first, so a namesake of another kind takes no lane.
func (d *Deriver) listServices() []*entry {
	services, claims := d.listUnreferenced(), d.countFileClaims()
	maps.DeleteFunc(services, func(_ key, e *entry) bool { return claims[e.FileLane] == 1 })
	return sortEntries(services)
}

func sortEntries(entries map[key]*entry) []*entry {
	return slices.SortedFunc(maps.Values(entries), func(a, b *entry) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.CreatedAt, b.CreatedAt), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Source, b.Source))
	})
}

// loadPlan returns why the workload gets none, or "".
func (d *Deriver) loadPlan(e *entry, w configs.Workload, lane rules.LaneID) string {
	d.fit(e, w)
	switch holder := d.holders[lane]; {
	case e.FileLane.Service != "":
		return "the plan file of " + e.FileLane.String() + " fits several workloads"
	case e.problems.HasErrors():
		return e.problems[0].Message
	case e.Obstacle != "":
		return e.Obstacle
	case d.files.HasPlanFor(lane.Service, lane.Environment):
		return "a plan file for another workload has the service " + lane.Service
	case holder != nil:
		return fmt.Sprintf("%s of [events.%s] is already %s in %s, so this one needs a plan file", holder, holder.Source, lane.Service, lane.Environment)
	}
	return ""
}
