package edits

import "slices"

// With adds a start, which needs only its template and times. If restartsCount, a restart that applies an edit is a release.
// That waits until EndWait.
func (all Starts) With(next Start, applied Applied, restartsCount bool) Starts {
	all = all.withContentsRead(applied)
	applied.IsRestart = applied.IsRestart && restartsCount
	next = all.follow(next, applied)
	var kept Starts
	for _, s := range all {
		switch {
		case !s.isOf(next.Template), next.IsInPlace():
			kept = append(kept, s)
		case !s.Release.isSame(next.Release):
			s.RestartedAt = lostMark
			kept = append(kept, s)
		}
	}
	return append(kept[max(0, len(kept)+1-maxStarts):], next)
}

// withContentsRead notes what the old pods run with. If all are younger than the last start, as after a drain, that may be
// more than it began with.
func (all Starts) withContentsRead(applied Applied) Starts {
	last := all.Last()
	isOutdated := last.Contents == "" || applied.OldestStart.After(last.At)
	all = slices.Clone(all)
	if len(applied.Edits) == 0 || !isOutdated {
		return all
	}
	for i, s := range slices.Backward(all) {
		if s.Contents != last.Contents || !s.Release.isSame(last.Release) {
			break
		}
		all[i].Contents = applied.Before
	}
	return all
}

// follow says which release the next start belongs to.
func (all Starts) follow(next Start, applied Applied) Start {
	last := all.Last()
	known, isKnown := all.findLast(func(s Start) bool { return s.isOf(next.Template) })
	isKnown = isKnown && !next.IsInPlace()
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
	goesBack := applied.IsByRollback || alike.Release.isSame(replaced.Release)
	switch {
	case hasAlike && alike.Release.isSame(last.Release): // it reverts an edit that waits
		next.Release = last.Release
		return next
	case hasAlike && goesBack:
		next.Release = alike.Release.with(applied)
		return next
	case applied.IsByRollback && replaced.Pods == next.Pods: // it has kept a newer edit
		next.Release = replaced.Release.with(applied)
		return next
	case hasAlike:
		release = alike.Release
	}
	if release.isSame(last.Release) { // it began with these contents, but its pods have had others since
		release = Release{Configuration: next.Configuration, Data: hashAll([]string{applied.Before, applied.After}), Since: next.At}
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
