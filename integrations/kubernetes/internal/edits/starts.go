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
	all = slices.Clone(all)
	if len(applied.Edits) > 0 && len(all) > 0 && all.Last().Contents == "" {
		all[len(all)-1].Contents = applied.Before
	}
	applied.IsRestart = applied.IsRestart && restartsCount
	next := all.follow(Start{Template: t, At: at}, applied)
	if i := slices.IndexFunc(all, func(s Start) bool { return s.isOf(t) }); i >= 0 {
		all[i].RestartedAt = lostMark
		if all[i].Release.isSame(next.Release) {
			all = slices.Delete(all, i, i+1)
		}
	}
	return append(all[max(0, len(all)+1-maxStarts):], next)
}

// follow says which release the next start belongs to.
func (all Starts) follow(next Start, applied Applied) Start {
	last := all.Last()
	known, isKnown := all.findLast(func(s Start) bool { return s.isOf(next.Template) })
	isEdited := len(applied.Edits) > 0
	hasLastContents := last.Contents != "" && last.Contents == applied.After
	// In a rollout that is stuck, the oldest pods have the contents of an earlier start. A revert is no edit for them.
	hasOtherContents := last.Contents != "" && !hasLastContents
	followsRestore := last.UndoesEdit && next.At.Sub(last.At) < reloadDelay
	// A tool has only taken the mark of a restart away, and no pod is left that hasn't read the edit.
	hasLostMark := applied.IsRestart && !applied.IsByRollback && hasLastContents && !isEdited
	switch {
	case isKnown && !hasLostMark: // a rollback
		next.Contents = known.Contents
		if !applied.IsByRollback && isEdited {
			next.Contents = applied.After
		}
		next.Release = known.Release.with(applied)
		next.UndoesEdit = len(last.Release.Edits) > 0
	case applied.IsRestart && hasLastContents && (isKnown || isEdited || followsRestore):
		return next.continuing(last)
	case applied.IsRestart && (isEdited || hasOtherContents):
		return all.followEdit(next, applied)
	case next.Configuration == last.Configuration: // a plain restart
		return next.continuing(last)
	default:
		next.Release = Release{Configuration: next.Configuration, Since: next.At, Edits: applied.Edits}
		if isEdited {
			next.Contents = applied.After
		}
	}
	return next
}

// followEdit is for a restart with other contents. Only one that reverts them doesn't wait for the open watch.
func (all Starts) followEdit(next Start, applied Applied) Start {
	last := all.Last()
	next.Contents = applied.After
	release := Release{Configuration: next.Configuration, Since: next.At}
	if next.Configuration == last.Configuration { // a reloader's template has a name of its own
		release.Data = applied.After
	}
	alike, hasAlike := all.findLast(func(s Start) bool { return s.Pods == next.Pods && s.Contents == applied.After && s.Waiting == nil })
	replaced, _ := all.findLast(func(s Start) bool { return !s.Release.isSame(last.Release) })
	switch {
	case hasAlike && alike.Release.isSame(last.Release): // it reverts an edit that waits
		next.Release = last.Release
		return next
	case hasAlike && alike.Release.isSame(replaced.Release):
		next.Release = alike.Release.with(applied)
		return next
	case hasAlike:
		release = alike.Release
	}
	next.Release = last.Release
	next.Waiting = new(release.with(applied))
	return next
}

func (s Start) continuing(last Start) Start {
	s.Contents = last.Contents
	s.Release = last.Release
	s.Waiting = last.Waiting
	return s
}

func (r Release) with(applied Applied) Release {
	r.Edits = applied.Edits
	r.IsRestart = applied.IsRestart
	return r
}

// HasLaterEdit reports whether a release after the template's has given a ConfigMap this content.
func (all Starts) HasLaterEdit(t Template, configMap, hash string) bool {
	since := all.ReleaseOf(t).Since
	return slices.ContainsFunc(all, func(s Start) bool {
		e, isApplied := FindEdit(s.Release.Edits, configMap)
		return isApplied && e.To == hash && !since.IsZero() && s.Release.Since.After(since)
	})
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
