package rules

import (
	"encoding/json"
	"strings"
	"time"
)

// DeploymentStrategy is how a deployment brings a version live.
type DeploymentStrategy string

// The strategies.
const (
	StrategyRolling       DeploymentStrategy = "rolling"
	StrategyBlueGreen     DeploymentStrategy = "blue-green"
	StrategyCanary        DeploymentStrategy = "canary"
	StrategyFeatureToggle DeploymentStrategy = "feature-toggle"
)

// AllDeploymentStrategies lists every strategy, in the order of the documentation.
func AllDeploymentStrategies() []DeploymentStrategy {
	return []DeploymentStrategy{StrategyRolling, StrategyBlueGreen, StrategyCanary, StrategyFeatureToggle}
}

// ValidValues lists the strategies as they are written in a plan.
func (DeploymentStrategy) ValidValues() []string {
	return []string{string(StrategyRolling), string(StrategyBlueGreen), string(StrategyCanary), string(StrategyFeatureToggle)}
}

// DeploymentStep is what a deployment tool reports about a deployment.
type DeploymentStep string

// The steps of a deployment. An event without a step means finished.
const (
	DeploymentStarted             DeploymentStep = "started"
	DeploymentStageReached        DeploymentStep = "stage"
	DeploymentFinished            DeploymentStep = "finished"
	DeploymentRolledBackToVersion DeploymentStep = "rolled-back" // Deployment.Version is the version that is live again
	DeploymentCancelled           DeploymentStep = "cancelled"
)

// AllDeploymentSteps lists every step, in the order in which they happen.
func AllDeploymentSteps() []DeploymentStep {
	return []DeploymentStep{DeploymentStarted, DeploymentStageReached, DeploymentFinished, DeploymentRolledBackToVersion, DeploymentCancelled}
}

// Deployment is one version of a service that goes live in one environment, and also an event about
// it (its JSON format is in configs/deployment.schema.json). Every value comes from outside: never
// put one unescaped into PromQL, a shell command, a URL or HTML.
type Deployment struct {
	EventID          string             `json:"id"`
	Service          string             `json:"service"`
	Environment      string             `json:"environment"`
	Version          string             `json:"version"`
	Step             DeploymentStep     `json:"step,omitempty"`
	Strategy         DeploymentStrategy `json:"strategy,omitempty"`
	StageName        string             `json:"stage,omitempty"`
	Slot             string             `json:"slot,omitempty"`
	FeatureFlag      string             `json:"flag,omitempty"`
	Cohort           string             `json:"cohort,omitempty"`
	PreviousVersion  string             `json:"previous,omitempty"`
	OccurredAt       time.Time          `json:"at,omitzero"`
	DeployedBy       string             `json:"by,omitempty"`
	Authors          []string           `json:"authors,omitempty"`
	Release          string             `json:"release,omitempty"`
	IsReversible     *bool              `json:"reversible,omitempty"`
	ShouldWatchAgain bool               `json:"retry,omitempty"`
	Commit           string             `json:"commit,omitempty"`
	Artifact         string             `json:"artifact,omitempty"`
	Labels           map[string]string  `json:"labels,omitempty"`
	Links            map[string]string  `json:"links,omitempty"`
	Notes            string             `json:"notes,omitempty"`

	// FailureStatus is the tool's word, such as "failed", if the step is cancelled only because of it.
	// That doesn't say that the version is gone: a later job may have failed.
	FailureStatus string `json:"failure_status,omitempty"`
	// StoppedReason is a sentence if the step is cancelled because Bakewatch saw the service stop. The previous
	// version doesn't come back then. No message can set it.
	StoppedReason string `json:"-"`
	// MovesTo is the partition that has the plan now, and gets the event next. No message can set it.
	MovesTo string `json:"-"`
	// Revision and PreviousRevision are the announced names, such as 2.3.9+config.5d41402a, where Version and
	// PreviousVersion are named as in the metrics. Only a watch sets them, for its rules.
	Revision         string `json:"-"`
	PreviousRevision string `json:"-"`
	// WasPreviousHealthy means that a followed cluster had all pods of PreviousVersion available. No message can set it.
	WasPreviousHealthy bool `json:"previous_healthy,omitempty"`
	// IsAdjustment means that only resources or the names of Secrets changed. No message can set it.
	IsAdjustment bool `json:"adjustment,omitempty"`
	// IsJob means that only a forge's job has reported it, which may deploy nothing. It must survive the way from HTTP to NATS.
	IsJob bool `json:"only_a_job,omitempty"`
	// SharesSeriesWith is another environment whose series the plan selects too. No message can set it.
	SharesSeriesWith string `json:"shares_series,omitempty"`
	// Image is what a followed workload runs as Version. No message can set it.
	Image string `json:"image,omitempty"`
	// FloatingVersions ran an image without a tag or digest, so no rollback can bring them back. No message can set it.
	FloatingVersions []string `json:"floating,omitempty"`
	// Differences name the settings that a followed workload changes, such as "the variable DB_HOST". No message can set it.
	Differences []string `json:"differences,omitempty"`
	// RollbackDoubt says why only a person can take a restart back, and how. No message can set it.
	RollbackDoubt string `json:"rollback_doubt,omitempty"`

	// These are only for reports.
	PlannedAt    time.Time `json:"planned_at,omitzero"`   // when the version should go live
	CommittedAt  time.Time `json:"committed_at,omitzero"` // when the change was committed
	KnownIssues  []string  `json:"known_issues,omitempty"`
	Goal         string    `json:"goal,omitempty"`
	ReleaseOwner string    `json:"owner,omitempty"`
	Risks        []string  `json:"risks,omitempty"`
	Changes      []string  `json:"changes,omitempty"`
	// InstructionsByAudience has the keys "internal" and "users".
	InstructionsByAudience map[string]string `json:"instructions,omitempty"`
	Evidence               []TestResult      `json:"evidence,omitempty"`

	// EventSource names who published the event (a CloudEvent's source, or a subject).
	EventSource string `json:"source,omitempty"`
	// Repairs are the optional fields that were cleaned or dropped, so that the deployment is still watched.
	Repairs Repairs `json:"repairs,omitempty"`
	// ProvenSender is the source or announcer whose secret or key came with the event. No message can set it.
	ProvenSender string `json:"proven_sender,omitempty"`
	// UnknownFieldsByName are fields of the event that Bakewatch does not know. It only shows them.
	UnknownFieldsByName map[string]json.RawMessage `json:"extra,omitempty"`
}

// LaneID returns the deployment's lane.
func (d Deployment) LaneID() LaneID {
	id := LaneID{Environment: d.Environment, Service: d.Service}
	if d.Strategy == StrategyFeatureToggle {
		id.FeatureFlag = d.FeatureFlag
	}
	return id
}

// LaneID identifies a lane: all deployments of one service, or of one feature flag, in one
// environment.
type LaneID struct {
	Environment string `json:"environment"`
	Service     string `json:"service"`
	FeatureFlag string `json:"flag,omitempty"`
}

// WithoutFeatureFlag returns the lane of the service itself.
func (id LaneID) WithoutFeatureFlag() LaneID {
	id.FeatureFlag = ""
	return id
}

// String returns the lane for people to read. It is not unique, because names may contain slashes.
func (id LaneID) String() string {
	parts := []string{id.Environment, id.Service}
	if id.FeatureFlag != "" {
		parts = append(parts, id.FeatureFlag)
	}
	return strings.Join(parts, "/")
}
