package paging

import "time"

// Step is what a message does in a pager.
type Step string

// The steps.
const (
	Open        Step = "open"
	Update      Step = "update" // it notifies no one
	Acknowledge Step = "acknowledge"
	Resolve     Step = "resolve"
	Record      Step = "record" // of a rollback that opens no alert
)

// Severity is that of an alert, in the words of Alertmanager and PagerDuty.
type Severity string

// The severities.
const (
	Critical Severity = "critical"
	Warning  Severity = "warning"
	Info     Severity = "info"
)

// Alert is one alert of a watch or problem, and what happens to it now. It is stored.
type Alert struct {
	Step Step `json:"step"`
	// Key tells it from the other open ones. It is empty for the first, which so has the key that all releases use.
	Key      string    `json:"key,omitempty"`
	Severity Severity  `json:"severity"`
	Since    time.Time `json:"since"`
	// HasTwin means that another one with this severity was open first.
	HasTwin   bool   `json:"twin,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	// Labels are those that it opened with, whatever the configuration says by now.
	Labels map[string]string `json:"labels,omitempty"`
}

// Policy is how a pager wants to hear of rollbacks and of alerts that last.
type Policy struct {
	// AlertsOnRollback opens a warning for an automatic one. In a major outage, a critical alert stays open instead.
	AlertsOnRollback bool
	// RepeatsFor is how long an open alert is sent again after its last news; zero: once is enough.
	RepeatsFor time.Duration
}
