package course

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// This file says when a version took the users over from the one before it.

// maxOverlap is the longest rollout. A label that came earlier still was that of a standby, or of another environment.
const maxOverlap = 30 * time.Minute

// findTakeover returns when the version replaced all other labels of the week; zero: it hasn't, or there was none.
func findTakeover(past *picture.Past) time.Time {
	own, isKnown := past.Fleet.Labels[past.Fleet.OwnLabel]
	var othersUntil time.Time
	for label, seen := range past.Fleet.Labels {
		if label != past.Fleet.OwnLabel && seen.To.After(othersUntil) {
			othersUntil = seen.To
		}
	}
	switch {
	case !isKnown, othersUntil.IsZero(), !own.To.After(othersUntil):
		return time.Time{}
	case othersUntil.Sub(own.From) > maxOverlap:
		return othersUntil
	}
	return own.From.Add(-past.Minutes.Duration)
}

// addLead follows which slot has the users. A step with too few requests changes nothing.
func (t *Turnover) addLead(step *picture.Step, now Change) {
	own, others := step.Version.Requests(), step.Others.Requests()
	switch {
	case !t.isSlot():
	case own > others:
		t.leadsSince = cmp.Or(t.leadsSince, now.SeenAt, step.At.Add(-t.interval))
	case others >= own+MinBadEvents:
		t.leadsSince = time.Time{}
		t.failedWhileIdle += step.Version.Answers.Failed
	}
}

func (t *Turnover) isSlot() bool { return t.strategy == rules.StrategyBlueGreen && t.LabelsTell }

// HasFailedWhileIdle reports whether the version has failed more requests without users, such as smoke tests, than a start's health checks.
func (t *Turnover) HasFailedWhileIdle() bool { return t.failedWhileIdle >= 2*MinBadEvents }

// IsIdleSlot reports whether the version waits for a switch.
func (t *Turnover) IsIdleSlot() bool { return t.isSlot() && t.leadsSince.IsZero() }

// FindSwitch returns when instances that came at that time first had users, or zero. What an idle slot answers isn't their traffic.
func (t *Turnover) FindSwitch(cameAt time.Time) time.Time {
	switch {
	case cameAt.IsZero(), t.strategy == rules.StrategyCanary:
		return cameAt
	case t.isSlot() && t.leadsSince.IsZero():
		return time.Time{}
	case t.isSlot() && t.leadsSince.After(t.FirstAt):
		return slices.MaxFunc([]time.Time{cameAt, t.leadsSince}, time.Time.Compare)
	}
	var first time.Time
	hasNew := false
	for _, m := range t.members {
		startedAt := cmp.Or(m.restarted, m.came).SeenAt
		if startedAt.Before(cameAt) || t.isOfProxy {
			continue
		}
		hasNew = true
		servesFrom := slices.MaxFunc([]time.Time{cameAt, m.switchedAt}, time.Time.Compare)
		isIdle := t.isOnStandby(m) && m.switchedAt.Before(startedAt) && m.servedAt.After(startedAt) && !m.idleSince.After(startedAt.Add(picture.LongestScrape))
		if !isIdle && (first.IsZero() || servesFrom.Before(first)) {
			first = servesFrom
		}
	}
	if !hasNew || cameAt.Before(t.FirstAt) {
		return cameAt
	}
	return first
}
