// Package argocd takes a sync back by patching its Application. It needs no token for Argo CD, and sees no manifest.
package argocd

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// IsFieldManager reports whether Argo CD writes under that name.
func IsFieldManager(name string) bool {
	return name == "argocd-controller" || name == "argocd-application-controller"
}

// Application has the fields that a rollback reads.
type Application struct {
	metav1.ObjectMeta `json:"metadata"`
	Operation         *operation // requested or running
	Spec              struct {
		SyncPolicy struct {
			Automated   *struct{ Enabled *bool }
			SyncOptions []string
		}
		IgnoreDifferences []json.RawMessage
	}
	Status struct {
		History        []Entry // oldest first
		Resources      []Resource
		OperationState operationState
	}
}

// Source is what a sync deploys. The zero Source is what Git names now.
type Source struct {
	Revision  string          `json:"revision,omitempty"`
	Revisions []string        `json:"revisions,omitempty"`
	Source    json.RawMessage `json:"source,omitempty"`
	Sources   json.RawMessage `json:"sources,omitempty"`
}

// Entry is a sync in the history. Argo CD records neither failed nor partial ones.
type Entry struct {
	Source
	ID                          int
	DeployStartedAt, DeployedAt time.Time
}

// Resource names an object of an Application.
type Resource struct {
	Group     string `json:"group,omitempty"`
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

func (r Resource) String() string { return r.Kind + " " + r.Name }

// GroupKind returns the object's type.
func (r Resource) GroupKind() schema.GroupKind { return schema.GroupKind{Group: r.Group, Kind: r.Kind} }

// Result is what a sync did to one object, or would do.
type Result struct {
	Resource
	Status, Message     string
	HookType, HookPhase string
	Images              []string // older versions of Argo CD don't tell them
}

type operation struct {
	Sync        syncOperation `json:"sync"`
	InitiatedBy initiator     `json:"initiatedBy"`
}

type initiator struct {
	Username  string `json:"username,omitempty"`
	Automated bool   `json:"automated,omitempty"`
}

type syncOperation struct {
	Source
	DryRun       bool            `json:"dryRun,omitempty"`
	Prune        bool            `json:"prune,omitempty"`
	Resources    []Resource      `json:"resources,omitempty"`
	SyncOptions  []string        `json:"syncOptions,omitempty"`
	SyncStrategy json.RawMessage `json:"syncStrategy,omitempty"`

	ignoresLabels bool
}

// ownUser is how Argo CD shows Bakewatch's operations.
const ownUser = "bakewatch-rollback"

func (o operation) isOwn() bool { return o.InitiatedBy.Username == ownUser }

// The phases of an operation, and of a hook.
const (
	running     = "Running"
	terminating = "Terminating"
	succeeded   = "Succeeded"
)

type operationState struct {
	Operation             operation
	Phase                 string
	StartedAt, FinishedAt time.Time
	SyncResult            struct{ Resources []Result }
}

func (s operationState) isUnderWay() bool { return s.Phase == running || s.Phase == terminating }

func (a Application) String() string { return "Application " + a.Namespace + "/" + a.Name }

func (a Application) hasAutoSync() bool {
	automated := a.Spec.SyncPolicy.Automated
	return automated != nil && *cmp.Or(automated.Enabled, new(true))
}

func (a Application) isSyncedByOthers() bool { return a.Operation != nil && !a.Operation.isOwn() }

// IsAtRest reports whether no one but Bakewatch syncs it now, or is about to.
func (a Application) IsAtRest() bool { return !a.hasAutoSync() && !a.isSyncedByOthers() }

// ListHooks names those that the last sync has started.
func (a Application) ListHooks() (names []string) {
	for _, r := range a.Status.OperationState.SyncResult.Resources {
		if r.HookType != "" && !strings.HasSuffix(r.Message, "(dry run)") && !slices.Contains(names, r.String()) {
			names = append(names, r.String())
		}
	}
	return names
}

func (a Application) findRunningHook() (Resource, bool) {
	for _, r := range a.Status.OperationState.SyncResult.Resources {
		if r.HookType != "" && r.HookPhase == running {
			return r.Resource, true
		}
	}
	return Resource{}, false
}
