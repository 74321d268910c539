package picture

import "time"

// Fleet is the instances of all versions during a step.
type Fleet struct {
	Instances []Instance // by name
	// Shares say who served the requests, in a fixed order.
	Shares []Share
	// OnLostHosts names the instances, or a proxy's backends, that went down with their machines. They may no longer be listed.
	OnLostHosts []string
	// Departures counts the instances of the step before that are no longer listed.
	Departures int
	// With UsageErr, only their Usage is unknown.
	Err, UsageErr error
}

// Share is the requests that one instance served for one version. In a proxy's metrics, one instance has many.
type Share struct {
	ID, Instance string
	Counts
	// Label is its version as the metrics name it; empty: they don't.
	Label                 string
	IsVersion, IsPrevious bool
	// IsNew says that it has just appeared, and HasRestarted that another process has taken its place.
	IsNew, HasRestarted bool
}

// Instance is a target, or a process that pushes its metrics. It keeps its name if a deployment replaces its process.
type Instance struct {
	Name, Pod, Host string
	// Version is that of its labels.
	Version Membership
	// IsSelected says that the version's selectors take its requests. They take all if nothing tells versions apart.
	IsSelected bool
	IsDown     bool
	PodState   PodState
	// CountsRequests includes probes, and CountsUsers doesn't.
	CountsRequests, CountsUsers bool
	Served                      float64 // with probes
	// SampledAt is when its requests last were; zero: unknown. Pushed series stay listed for minutes after their end.
	SampledAt time.Time

	Process Process
	Usage   Usage
}

// Membership says whether an instance runs the deployed version.
type Membership uint8

// The memberships.
const (
	VersionUnknown Membership = iota
	ThisVersion
	OtherVersion // and it will keep that one
)

// PodState is what kube-state-metrics knows about a target that is down; 0: nothing.
type PodState uint8

// The states of a pod.
const (
	PodReady PodState = 1 + iota // so only its scrapes fail
	PodInitializing
	PodFailing // it has crashed, or lacks its image or configuration
)

// Process is what became of an instance's process during a step. It means the same now and in the past.
type Process struct {
	StartedAt time.Time // zero: unknown
	// IsReplaced says that another process answers than before.
	IsReplaced bool
	// Restarts are those that this step has proven. They may lie further back.
	Restarts []time.Time
	// HasFallenDoubtfully says that a counter fell, and neither a start time nor a failed scrape shows a restart.
	HasFallenDoubtfully bool
	// MayCrashSince is set while such falls keep the counters from growing, and a scrape has failed too.
	MayCrashSince time.Time
	// HasManyStartTimes says that they go back and forth, so that earlier restarts were none.
	HasManyStartTimes bool
	// IsShared says that several processes answer at its address, each with counters of its own.
	IsShared bool
}

// Usage is of the last few minutes. Each figure is 0 if it is unknown.
type Usage struct {
	Cores, Bytes      float64
	RequestsPerSecond float64
	// Handles are open files and sockets.
	Handles, MaxHandles float64
}
