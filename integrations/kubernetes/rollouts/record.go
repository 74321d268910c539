package rollouts

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/helmupgrade"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// record is what is stored of a lane's workload. Its methods are pure.
type record struct {
	Workload            workload.ID                  `json:"workload"`
	Version             string                       `json:"version,omitempty"`
	PreviousVersion     string                       `json:"previous,omitempty"`
	LastLiveVersion     string                       `json:"last_live,omitempty"`
	FirstConfigurations workload.FirstConfigurations `json:"first_configurations,omitempty"`
	Phase               phase                        `json:"phase,omitempty"`
	EventCount          int                          `json:"events,omitempty"`
	LastEventAt         time.Time                    `json:"last_event_at,omitzero"`
	Facts               revisionFacts                `json:"facts,omitzero"`
	// Unmarked names the last event, unless that called the version irreversible.
	Unmarked *rules.Deployment `json:"unmarked,omitempty"`
	// These are on the cluster's clock.
	ChangedAt time.Time `json:"changed_at,omitzero"`
	FailedAt  time.Time `json:"failed_at,omitzero"`

	// Starts are only kept for a workload with ConfigMaps. Differences are those of Version.
	Starts      edits.Starts `json:"starts,omitempty"`
	Differences []string     `json:"differences,omitempty"`

	PlanChange planChange `json:"plan_change,omitzero"`
	// FormerLanes had the workload before, the latest first. HasMoved means that another lane goes on with this record.
	FormerLanes []rules.LaneID `json:"former_lanes,omitempty"`
	HasMoved    bool           `json:"moved,omitempty"`

	Argo   argoRecord         `json:"argo,omitzero"`
	Canary canaryRecord       `json:"canary,omitzero"`
	Helm   helmupgrade.Member `json:"helm,omitzero"`
	// These are for ReadAttempt.
	Container    string         `json:"container,omitempty"`
	AttemptedAt  time.Time      `json:"attempted_at,omitzero"`
	IsOutOfSight bool           `json:"out_of_sight,omitempty"`
	LastAttempt  *storedAttempt `json:"attempt,omitempty"` // nil until all that was seen is announced
}

// phase is what was announced last of a version.
type phase string

const (
	phaseUnannounced phase = "" // it was there before Bakewatch looked
	phaseStarted     phase = "started"
	phaseFinished    phase = "finished"
	phaseFailed      phase = "failed"
	phaseStopped     phase = "stopped"
	phaseAborted     phase = "aborted"
)

// A rollout that is noticed late gets the cluster's time, so that its baseline ends before it. That time is too coarse for short
// delays. After long ones, trouble that is over must not cause a rollback.
const (
	minBackdating = 5 * time.Second
	maxBackdating = 24 * time.Hour
)

// withExistingWorkload remembers the version without announcing it. It is the way back from the first rollout.
func (r record) withExistingWorkload(s *snapshot) record {
	r.Workload, r.Phase, r.FailedAt, r.Version = s.id(), phaseUnannounced, s.failedAt, ""
	r.Starts = nil
	if s.versionErr == nil {
		r.Version, r.FirstConfigurations = r.FirstConfigurations.Name(s.version)
	}
	r.LastLiveVersion = r.Version
	return r
}

// startsNewVersion is false for scaling and a plain restart, and while the new template can't reach any pod.
func (r record) startsNewVersion(s *snapshot) bool {
	name, _ := r.nameRelease(s.version, s.template)
	return name != r.Version && s.whyNotRunning() == "" && (!s.isPaused || s.state == workload.RolloutComplete)
}

// nextEvent returns the next event about the workload, or nil, and the record to store once it is announced.
func (r record) nextEvent(s *snapshot, now time.Time) (*rules.Deployment, record) {
	r.Container, r.IsOutOfSight = s.container, false
	if s.canary != nil {
		return r.nextCanaryEvent(s, now)
	}
	if r.Canary = (canaryRecord{}); s.argo != nil {
		return r.nextArgoEvent(s, now)
	}
	return r.nextRollingEvent(s, now)
}

func (r record) nextRollingEvent(s *snapshot, now time.Time) (*rules.Deployment, record) {
	name, firstConfigurations := r.nameRelease(s.version, s.template)
	changedAt := now
	if delay := now.Sub(s.changedAt); s.changedAt.After(r.ChangedAt) && delay > minBackdating && delay < maxBackdating {
		changedAt = later(s.changedAt, r.LastEventAt) // the lane ignores what is older than its live version
	}
	r.Workload, r.ChangedAt = s.id(), later(r.ChangedAt, s.changedAt)
	switch isRunning := s.whyNotRunning() == ""; {
	case r.startsNewVersion(s):
		if r.PreviousVersion = r.LastLiveVersion; r.LastLiveVersion == name { // an unfinished rollout is undone
			r.PreviousVersion = r.Version
		}
		r.Version, r.FirstConfigurations = name, firstConfigurations
		return r.enterPhase(phaseStarted, s, changedAt)
	case r.Phase == phaseUnannounced:
	case !isRunning && r.Phase != phaseStopped:
		return r.enterPhase(phaseStopped, s, now)
	case !isRunning || name != r.Version:
	case r.Phase == phaseStopped: // the lane ignores this, unless stopping has cancelled the watch
		return r.enterPhase(phaseStarted, s, now)
	case s.state == workload.RolloutComplete && r.Phase != phaseFinished:
		r.LastLiveVersion = r.Version
		return r.enterPhase(phaseFinished, s, now)
	case s.failedAt.After(r.FailedAt) && r.Phase == phaseStarted: // an earlier rollout's failure stays in the status for a while
		r.FailedAt = s.failedAt
		return r.enterPhase(phaseFailed, s, now)
	}
	return nil, r
}

func (r record) enterPhase(p phase, s *snapshot, at time.Time) (*rules.Deployment, record) {
	r.Phase, r.EventCount, r.LastEventAt = p, r.EventCount+1, at
	d := &rules.Deployment{
		// The ID is the same if a crash repeats the event.
		EventID: fmt.Sprintf("rollout-%.6x", sha256.Sum256(fmt.Append(nil, s.UID, r.EventCount, r.Version))),
		Service: s.lane.Service, Environment: s.lane.Environment, Version: r.Version, PreviousVersion: r.PreviousVersion,
		Strategy: rules.StrategyRolling, OccurredAt: at, Labels: map[string]string{"namespace": s.Namespace},
	}
	switch p {
	case phaseStarted:
		d.Step, d.DeployedBy, d.Repairs = rules.DeploymentStarted, s.deployedBy, s.repairs
	case phaseFinished:
		d.Step, d.DeployedBy, d.Repairs = rules.DeploymentFinished, s.deployedBy, s.repairs
	case phaseFailed:
		d.Step, d.FailureStatus = rules.DeploymentCancelled, "ProgressDeadlineExceeded"
	default:
		d.Step, d.StoppedReason = rules.DeploymentCancelled, s.whyNotRunning()
	}
	return d, r
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
