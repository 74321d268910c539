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
	// reloadDelay is how long a reloader may take to restart the pods for a ConfigMap that a rollback has restored.
	reloadDelay = 2 * time.Minute
)

// Starts are the last pod templates of a workload, oldest first. They are stored.
type Starts []Start

// Start is a template, and the release that its pods belong to.
type Start struct {
	Template
	At time.Time `json:"at,omitzero"`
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
	Data string `json:"data,omitempty"`
	// IsRestart means that only the edits are new.
	IsRestart bool   `json:"restart,omitempty"`
	Edits     []Edit `json:"edits,omitempty"`
}

// Applied is what new pods read, and the old ones didn't.
type Applied struct {
	Edits []Edit
	// IsRestart means that the template only replaces the pods, and that no deployment tool has written it.
	IsRestart bool
	// Before and After stand for all the template's ConfigMaps.
	Before, After string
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

// With adds a template. If restartsCount, a restart that applies an edit is a release. That waits until EndWait.
func (all Starts) With(t Template, at time.Time, applied Applied, restartsCount bool) Starts {
	isEdited := len(applied.Edits) > 0
	all = slices.Clone(all)
	if isEdited && len(all) > 0 && all.Last().Contents == "" {
		all[len(all)-1].Contents = applied.Before
	}
	last := all.Last()
	known, isKnown := all.findLast(func(s Start) bool { return s.isOf(t) })
	alike, hasAlike := all.findLast(func(s Start) bool { return s.Pods == t.Pods && s.Contents == applied.After })
	// In a rollout that is stuck, the oldest pods have the content of an earlier start. A revert is no edit for them.
	differsFromLast := last.Contents != "" && last.Contents != applied.After
	followsRestore := last.UndoesEdit && at.Sub(last.At) < reloadDelay
	counts := applied.IsRestart && restartsCount

	next := Start{Template: t, At: at, Release: Release{Configuration: t.Configuration, Edits: applied.Edits}}
	switch {
	case isKnown: // a rollback
		next.Contents = known.Contents
		next.Release = Release{Configuration: known.Release.Configuration, Data: known.Release.Data, Edits: applied.Edits}
		next.UndoesEdit = len(last.Release.Edits) > 0
	case counts && hasAlike && (isEdited || differsFromLast || followsRestore): // a revert
		next.Contents = alike.Contents
		next.Release = alike.Release
		next.Waiting = alike.Waiting
		if !alike.Release.isSame(last.Release) {
			next.Release.IsRestart = true
			next.Release.Edits = applied.Edits
		}
	case counts && isEdited:
		next.Contents = applied.After
		next.Release = last.Release
		next.Waiting = &Release{Configuration: t.Configuration, IsRestart: true, Edits: applied.Edits}
		if t.Configuration == last.Configuration { // a reloader's template has a name of its own
			next.Waiting.Data = applied.After
		}
	case t.Configuration == last.Configuration: // a plain restart
		next.Contents = last.Contents
		next.Release = last.Release
		next.Waiting = last.Waiting
	case isEdited:
		next.Contents = applied.After
	}
	all = slices.DeleteFunc(all, func(s Start) bool { return s.isOf(t) })
	return append(all[max(0, len(all)+1-maxStarts):], next)
}

// EndWait makes the last restart a release, with the plain restarts that have followed it.
func (all Starts) EndWait() Starts {
	waiting := all.Last().Waiting
	all = slices.Clone(all)
	for i, s := range all {
		if waiting != nil && s.Waiting != nil && s.Waiting.isSame(*waiting) {
			all[i].Release = *waiting
			all[i].Waiting = nil
		}
	}
	return all
}

func (r Release) isSame(other Release) bool {
	return r.Configuration == other.Configuration && r.Data == other.Data
}
