// Package edits finds the edits of ConfigMaps that a rollout applies, and says which release a restart belongs to.
// It changes nothing in the cluster. Start reading at Starts.With.
package edits

import (
	"slices"
	"time"
)

const (
	// maxStarts are twice the revisions that a workload keeps by default.
	maxStarts = 20
	// reloadDelay is how long a reloader may take to restart the pods after an edit.
	reloadDelay = 2 * time.Minute
	// lostMark is that of a start whose template another release has now.
	lostMark = "(lost)"
)

// Starts are the last pod templates of a workload, oldest first. They are stored.
type Starts []Start

// Start is a template, and the release that its pods belong to.
type Start struct {
	Template
	At time.Time `json:"at,omitzero"`
	// EvictsBefore is set if Argo Rollouts restarts in place: the template's older pods belong to an earlier start.
	EvictsBefore time.Time `json:"evicts_before,omitzero"`
	// Contents stands for the ConfigMaps that its pods began with. It is empty until an edit makes that matter.
	Contents string  `json:"contents,omitempty"`
	Release  Release `json:"release"`
	// UndoesEdit means that it has come back in place of a release with edits.
	UndoesEdit bool `json:"undoes_edit,omitempty"`
	// Waiting is what a restart during a watch becomes once that watch has ended.
	Waiting *Release `json:"waiting,omitempty"`
}

// Release is a pod template with its ConfigMaps.
type Release struct {
	Configuration string `json:"configuration"`
	// Data tells it from the release that first had this template.
	Data  string    `json:"data,omitempty"`
	Since time.Time `json:"since,omitzero"` // its first start
	// IsRestart means that only the edits are new.
	IsRestart bool   `json:"restart,omitempty"`
	Edits     []Edit `json:"edits,omitempty"`
}

// Applied is what new pods read, and the old ones didn't.
type Applied struct {
	Edits []Edit
	// IsRestart means that the template only replaces the pods, and that no deployment tool has written it.
	IsRestart bool
	// IsByRollback means that Bakewatch has written it.
	IsByRollback bool
	// Before and After stand for all the template's ConfigMaps.
	Before, After string
	// OldestStart is that of the container which has read Before.
	OldestStart time.Time
}

// Find takes a restart that it hasn't seen for a plain one. It returns false for any other unknown template.
func (all Starts) Find(t Template) (Start, bool) {
	if known, isKnown := all.findLast(func(s Start) bool { return s.isOf(t) }); isKnown {
		return known, true
	}
	return all.findLast(func(s Start) bool { return s.Configuration == t.Configuration })
}

// ReleaseOf returns the release that a template's pods belong to.
func (all Starts) ReleaseOf(t Template) Release {
	if s, isFound := all.Find(t); isFound {
		return s.Release
	}
	return Release{Configuration: t.Configuration}
}

// ReleaseOfPod is ReleaseOf for one pod. Only a restart in place makes them differ.
func (all Starts) ReleaseOfPod(t Template, createdAt time.Time) Release {
	if s, isFound := all.findLast(func(s Start) bool { return s.isOf(t) && !createdAt.Before(s.EvictsBefore) }); isFound {
		return s.Release
	}
	return all.ReleaseOf(t)
}

// IsInPlace reports whether it has replaced the pods without a new revision.
func (s Start) IsInPlace() bool { return !s.EvictsBefore.IsZero() }

func (all Starts) findLast(isWanted func(Start) bool) (Start, bool) {
	for _, s := range slices.Backward(all) {
		if isWanted(s) {
			return s, true
		}
	}
	return Start{}, false
}

// Last is zero if there is none.
func (all Starts) Last() Start {
	if len(all) == 0 {
		return Start{}
	}
	return all[len(all)-1]
}

// EndsWith reports whether the template is the one that was seen last.
func (all Starts) EndsWith(t Template) bool { return all.Last().isOf(t) }

// Has reports whether the template was seen.
func (all Starts) Has(t Template) bool {
	return slices.ContainsFunc(all, func(s Start) bool { return s.isOf(t) })
}

// MayBeRestart reports whether the template would only replace the pods of the last one.
func (all Starts) MayBeRestart(t Template) bool { return len(all) > 0 && all.Last().Pods == t.Pods }

// HasEdits is false if each template is simply a release of its own.
func (all Starts) HasEdits() bool {
	return slices.ContainsFunc(all, func(s Start) bool { return len(s.Release.Edits) > 0 || s.Release.Data != "" || s.Waiting != nil })
}

// ListPartsOf returns the other releases whose edits go back with the bad one: a restart during its watch, and those that came
// seconds before it. A reloader splits one deployment in two like that.
func (all Starts) ListPartsOf(bad, target Template) (parts []Release) {
	start, _ := all.Find(bad)
	if start.Waiting != nil {
		parts = append(parts, *start.Waiting)
	}
	for _, s := range all {
		lead := start.Release.Since.Sub(s.Release.Since)
		isSkipped := !s.Release.isSame(all.ReleaseOf(target)) && !s.Release.isSame(start.Release)
		if isSkipped && 0 <= lead && lead <= maxLag {
			parts = append(parts, s.Release)
		}
	}
	return parts
}

// HasLaterEdit reports whether a release after the template's has given a ConfigMap this content.
func (all Starts) HasLaterEdit(t Template, configMap, hash string) bool {
	since := all.ReleaseOf(t).Since
	return slices.ContainsFunc(all, func(s Start) bool {
		e, isApplied := FindEdit(s.Release.Edits, configMap)
		return isApplied && e.To == hash && !since.IsZero() && s.Release.Since.After(since)
	})
}

func (r Release) isSame(other Release) bool {
	return r.Configuration == other.Configuration && r.Data == other.Data
}
