package rollouts

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// canaryRecord is what a record has of Flagger. A version is a template with its data: its ConfigMaps and Secrets.
type canaryRecord struct {
	// The last analysis.
	Analysis string `json:"analysis,omitempty"`
	Name     string `json:"name,omitempty"`
	Template string `json:"template,omitempty"`
	Data     string `json:"data,omitempty"`
	Stage    string `json:"stage,omitempty"`
	Weight   int    `json:"weight,omitempty"`

	PrimaryData string                       `json:"primary_data,omitempty"`
	FirstData   workload.FirstConfigurations `json:"first_data,omitempty"`
	// Revisions names the templates of both workloads, newest first. Each promotion gives the primary a new one.
	Revisions []workload.Version `json:"revisions,omitempty"`
	// Starts are only kept if Flagger doesn't track a ConfigMap. The names above lack the edits of that.
	Starts edits.Starts `json:"starts,omitempty"`
}

const maxCanaryRevisions = 40

func (c canaryRecord) withRevision(template, name string) canaryRecord {
	others := slices.DeleteFunc(slices.Clone(c.Revisions), func(v workload.Version) bool { return v.Configuration == template })
	c.Revisions = slices.Insert(others[:min(len(others), maxCanaryRevisions)], 0, workload.Version{Name: name, Configuration: template})
	return c
}

func (c canaryRecord) isCurrent(s *snapshot) bool {
	return s.canary.IsAnalyzing() && c.Analysis == s.canary.analysis()
}

func (c canaryRecord) isOnTrial(s *snapshot) bool {
	return c.isCurrent(s) && s.versionErr == nil && c.Template == s.version.Configuration
}

func (c canaryRecord) isWithdrawn(s *snapshot) bool {
	return c.isCurrent(s) && !c.isOnTrial(s) && s.version.Configuration == s.canary.origin.Configuration
}

// hasCandidate reports whether a version is announced that the primary doesn't have.
func (r record) hasCandidate() bool { return r.Phase == phaseStarted && r.Version != r.LastLiveVersion }

// nameWithData keeps the primary's name after a rollback that left the newer data in place.
func (r record) nameWithData(template workload.Version, data string) (name string, _ record) {
	name, r.FirstConfigurations = r.FirstConfigurations.Name(template)
	first, firstData := r.Canary.FirstData.Name(workload.Version{Name: name, Configuration: data})
	live := r.Canary.withoutRestart(r.LastLiveVersion)
	switch r.Canary.FirstData = firstData; {
	case name == flagger.WithoutData(live) && data == r.Canary.PrimaryData:
		name = live
	case first != name:
		name = flagger.WithData(name, data)
	}
	return name, r
}

func (r record) namePrimary(c *canaryState) (string, record) {
	template, data := c.primary.version.Configuration, c.Data()
	name := r.Canary.nameRevision(workload.RevisionID{Configuration: template})
	if name == "" {
		switch {
		case c.IsPromoted():
		case c.origin.Configuration == r.Canary.Template:
			data = r.Canary.Data
		case data != "":
			data = "unknown"
		}
		name, r = r.nameWithData(c.origin, data)
		r.Canary.PrimaryData = data
	}
	r.Canary = r.Canary.withRevision(template, name)
	return name, r
}

// nextCanaryEvent first catches up with the primary, and then with the analysis.
func (r record) nextCanaryEvent(s *snapshot, now time.Time) (d *rules.Deployment, _ record) {
	if s.canary.Status.Phase == initializing {
		return nil, r
	}
	isNew := r.Workload != s.id() || r.Canary.Revisions == nil
	unedited, r := r.namePrimary(s.canary)
	stable := r.Canary.withRestart(unedited, s.canary.primary.template.RestartedAt)
	if isNew {
		if r.Version != stable || r.Phase == phaseStopped {
			r.Phase = phaseUnannounced
		}
		r.Workload, r.Version, r.LastLiveVersion, r.Canary = s.id(), stable, stable, r.Canary.withRevision(s.canary.origin.Configuration, unedited)
	}
	if d, r = r.followPromotion(s, stable, now); d == nil {
		d, r = r.followPrimaryPods(s, now)
	}
	if d == nil && s.canary.primary.whyNotRunning() == "" {
		d, r = r.followAnalysis(s, now)
	}
	// Without a stage, the lane would expect a finished canary to run beside the old version.
	if d != nil && (r.Version != r.LastLiveVersion || r.Canary.Stage != "") {
		d.Strategy = rules.StrategyCanary
	}
	return d, r
}

// followPromotion starts a version that reached the primary unseen: while Bakewatch was away, or by a rollback.
func (r record) followPromotion(s *snapshot, stable string, now time.Time) (d *rules.Deployment, _ record) {
	switch {
	case stable == r.LastLiveVersion:
	case !r.hasCandidate():
		d, r = r.startCanary(s, stable, s.canary.primary.changedAt, now)
	case r.Version != stable:
		return r.enterPhase(phaseAborted, s, now)
	}
	r.LastLiveVersion = stable
	return d, r
}

func (r record) followPrimaryPods(s *snapshot, now time.Time) (*rules.Deployment, record) {
	primary := s.canary.primary
	if primary.state == workload.RolloutComplete {
		r.Facts.HealthyVersion = r.LastLiveVersion
	} else if primary.isMostlyDown && r.Facts.HealthyVersion == r.LastLiveVersion {
		r.Facts.HealthyVersion = ""
	}
	switch isRunning := primary.whyNotRunning() == ""; {
	case r.Phase == phaseUnannounced, r.Phase == phaseAborted:
	case !isRunning && r.Phase != phaseStopped:
		return r.enterPhase(phaseStopped, primary, now)
	case !isRunning, r.Version != r.LastLiveVersion:
	case r.Phase == phaseStopped:
		r.Canary.Stage = ""
		return r.enterPhase(phaseStarted, s, now)
	case primary.state == workload.RolloutComplete && r.Phase != phaseFinished:
		return r.enterPhase(phaseFinished, s, now)
	case primary.failedAt.After(r.FailedAt) && r.Phase == phaseStarted:
		r.FailedAt = primary.failedAt
		return r.enterPhase(phaseFailed, s, now)
	}
	return nil, r
}

func (r record) followAnalysis(s *snapshot, now time.Time) (d *rules.Deployment, _ record) {
	c := s.canary
	if r.hasCandidate() && !r.Canary.isOnTrial(s) {
		return r.enterPhase(phaseAborted, s, now)
	}
	if c.IsAnalyzing() && !r.Canary.isCurrent(s) && s.versionErr == nil {
		r = r.withAnalysis(s)
	}
	switch stage, weight := c.Stage(); {
	case !r.Canary.isOnTrial(s), r.Canary.nameCandidate(s) == r.LastLiveVersion:
	case !r.hasCandidate():
		since := now
		if stage != "" {
			since = later(c.StartedAt(), s.changedAt)
		}
		d, r = r.startCanary(s, r.Canary.nameCandidate(s), since, now)
		d.ShouldWatchAgain = true // Flagger waits for a verdict, even if the lane takes the version for live
	case stage != "" && r.Canary.Stage == "", weight > r.Canary.Weight:
		d, r = r.enterPhase(phaseStarted, s, now)
		d.Step, d.StageName, r.Canary.Stage, r.Canary.Weight = rules.DeploymentStageReached, stage, stage, weight
	}
	return d, r
}

// withAnalysis names the analysis that has begun.
func (r record) withAnalysis(s *snapshot) record {
	c := s.canary
	name, r := r.nameWithData(s.version, c.Data())
	r.Canary = r.Canary.withRevision(s.version.Configuration, name)
	r.Canary.Analysis, r.Canary.Name, r.Canary.Template, r.Canary.Data = c.analysis(), name, s.version.Configuration, c.Data()
	return r
}

func (r record) startCanary(s *snapshot, name string, since, now time.Time) (*rules.Deployment, record) {
	if delay := now.Sub(since); delay < minBackdating || delay > maxBackdating {
		since = now
	}
	r.Version, r.PreviousVersion, r.AttemptedAt, r.Canary.Stage, r.Canary.Weight = name, r.LastLiveVersion, now, "", 0
	return r.enterPhase(phaseStarted, s, later(since, r.LastEventAt))
}
