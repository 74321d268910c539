// Package podstate presents what Kubernetes knows of a service's pods as series. It does no IO.
package podstate

import (
	"iter"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// MetricPrefix begins the names of all series.
const MetricPrefix = "bakewatch_pod"

// View is a lane's part of the cluster at one instant.
type View struct {
	At      time.Time
	Lane    rules.LaneID
	Problem Problem // unless it is zero, the rest is empty

	Workload  string        // its name
	Container string        // empty: the plan names none
	Deadline  time.Duration // its progressDeadlineSeconds; 0: it has none
	Revisions []Revision
	Warnings  []Warning // about the workload itself
	// Others are the pods of all other workloads in sight. They can be very many.
	Others iter.Seq[Pod]
	// Node returns false if the node is gone, or if nodes may not be read.
	Node func(name string) (Node, bool)
	// WarningsOf returns the warnings about one of the lane's pods.
	WarningsOf func(pod string) []Warning
}

// Revision is a ReplicaSet or a ControllerRevision. After a restart, a version has several.
type Revision struct {
	Version  string // as it was announced; empty: an older one
	Pods     []Pod
	Warnings []Warning
}

// Problem says why a lane's pods aren't known.
type Problem struct {
	Kind ProblemKind
	Text string // a sentence
	// IsUnread means that it is Unseen only because this replica had not begun to read.
	IsUnread bool
}

// ProblemKind is the class of a Problem.
type ProblemKind string

// The classes.
const (
	Unseen     ProblemKind = "unseen" // the API server was away, or this replica wasn't reading it yet
	Forbidden  ProblemKind = "forbidden"
	Unfollowed ProblemKind = "unfollowed" // no workload belongs to the lane
)

// Node is the state of a node.
type Node struct{ IsReady, IsCordoned, IsUnderPressure bool }

// Warning is an Event of the type Warning, or with the reason Killing or Pulling. Only the last shows that a failed mount is over.
type Warning struct {
	Reason, Message string
	LastAt          time.Time
}
