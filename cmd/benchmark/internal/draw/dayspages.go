package draw

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/watcher"
)

// This file reads the pages of drawn days as on-call staff would.

var promise = regexp.MustCompile(`rolls back by itself at (\d\d:\d\d) UTC at the latest`)

func (r *daysRun) recordPage(m actions.Message) {
	if r.days.hasFlakyPager {
		r.unconfirmedPages = append(r.unconfirmedPages, r.lastSeq)
	}
	for _, v := range slices.Backward(r.releases) {
		if v.name == m.Version && m.Level != actions.LevelGood {
			v.pages = append(v.pages, m)
			return
		}
	}
}

// confirmPages lets a flaky pager be down for the first part of every quarter of an hour. The daemon tries until it is back.
func (r *daysRun) confirmPages(ctx context.Context) error {
	const period, down = 15 * minute, 6 * minute
	for len(r.unconfirmedPages) > 0 && r.now()%period >= down {
		delivery := watcher.NotificationDelivery{Channel: harness.Pager, Audience: actions.AudiencePage, NotifiedEntrySeq: r.unconfirmedPages[0], Receipt: "late"}
		r.unconfirmedPages = r.unconfirmedPages[1:]
		if err := r.daemon.Apply(ctx, watchedLane, watcher.LaneInput{NotificationDelivery: &delivery}); err != nil {
			return err
		}
	}
	return nil
}

// followGraveHarm notes harm that an open watch has seen for as long as a page may take.
func (r *daysRun) followGraveHarm(v *deployed) {
	isWatched := r.daemon.Lane(watchedLane).OpenWatch != nil && !v.wasRolledBack
	since := max(r.world.notGraveAt, v.liveAt, r.restartedAt)
	if v.wasGrave || !isWatched || r.now() < since+pageDeadline {
		return
	}
	v.wasGrave = true
	v.wasPagedInTime = len(v.pages) > 0
}

// countPages leaves out reminders, the note that no one has answered, grave harm and the loss of a promised rollback.
// It is 0 only if there was no page at all.
func (v *deployed) countPages() (count int) {
	apart := []string{
		string(watcher.EntryRemindedOrEscalated), string(watcher.NoteTopicQuestionUnanswered),
		string(watcher.NoteTopicGraveHarm), string(watcher.NoteTopicAutoRollbackRescheduled),
	}
	for _, m := range v.pages {
		if !slices.Contains(apart, m.Topic) {
			count++
		}
	}
	return max(count, min(1, len(v.pages)))
}

// The kinds of releases that have a limit of pages.
const (
	goesBack  = "bad releases that go back by themselves, with at most 2 pages"
	staysLive = "bad releases that stay live, with at most 1 page"
	inOutage  = "healthy releases in an outage, with at most 1 page"
	untouched = "other healthy releases, without a page"
	afterLoss = "healthy releases after a lost route that hasn't paged, with at most 1 page"
)

var pageLimits = map[string]int{goesBack: 2, staysLive: 1, inOutage: 1, untouched: 0, afterLoss: 1}

// findPageLimit returns a key of pageLimits, or nothing.
func (r DaysResult) findPageLimit(v *deployed) string {
	switch {
	case v.isBad() && r.findAutomaticRollback(v) != forever:
		return goesBack
	case v.isBad() && v.wasRolledBack, v.intent == purpose:
		return ""
	case v.isBad():
		return staysLive
	case v.distraction.name != noDistraction.name:
		return inOutage
	case r.followsUntoldLoss(v):
		return afterLoss
	}
	return untouched
}

// followsUntoldLoss reports whether the release before dropped a route, and was replaced before its page. The metrics of a route
// that hangs are the same, so that page is still due.
func (r DaysResult) followsUntoldLoss(v *deployed) bool {
	i := slices.Index(r.releases, v)
	if i < 1 {
		return false
	}
	before := r.releases[i-1]
	return before.distraction.name == droppedRoute.name && cmp.Or(before.outcome, watcher.OutcomeSuperseded) == watcher.OutcomeSuperseded && len(before.pages) == 0
}

func (r DaysResult) findAutomaticRollback(v *deployed) int {
	for _, back := range r.rollbacks {
		if back.from == v && back.isAutomatic {
			return back.at
		}
	}
	return forever
}

func (r DaysResult) isProvenFalse(v *deployed, m actions.Message) bool {
	return breaksPromise(m, r.findAutomaticRollback(v), v.daemonDown.shift(v.liveAt))
}

// breaksPromise looks for a rollback that the page has ruled out, or that comes after its minute although the daemon wasn't down.
func breaksPromise(m actions.Message, back int, down span) bool {
	if back == forever || back < harness.SecondOf(m.At) {
		return false
	}
	isRuledOut := strings.Contains(m.Title, "won't roll back") || strings.Contains(m.Title, "stays live")
	if isRuledOut && !strings.Contains(m.Title, "unless more goes wrong") {
		return true
	}
	match := promise.FindStringSubmatch(m.PlainText())
	if match == nil {
		return false
	}
	at := findNextTime(m.At, match[1])
	wasDown := down.from < down.until && down.from < back && down.until > harness.SecondOf(m.At)
	return back >= harness.SecondOf(at)+minute && !wasDown
}

// listWrongPages has what must never happen: a page that is false, or missing for grave harm.
func (r DaysResult) listWrongPages() (wrong []string) {
	for _, v := range r.releases {
		if v.wasGrave && !v.wasPagedInTime {
			wrong = append(wrong, "no page for the grave harm of "+v.name)
		}
		if slices.ContainsFunc(v.pages, func(m actions.Message) bool { return r.isProvenFalse(v, m) }) {
			wrong = append(wrong, "a false page about "+v.name)
		}
	}
	return wrong
}

func (r DaysResult) isNoisy(v *deployed) bool {
	limit, hasLimit := pageLimits[r.findPageLimit(v)]
	return hasLimit && v.countPages() > limit
}

func (r DaysResult) listNoisyReleases() (noisy []string) {
	for _, v := range r.releases {
		if !r.isNoisy(v) {
			continue
		}
		var topics []string
		for _, m := range v.pages {
			topics = append(topics, m.Topic)
		}
		noisy = append(noisy, fmt.Sprintf("%s pages for %v", v.name, topics))
	}
	return noisy
}

func formatPageRows(all []DaysResult) string {
	withinLimit := map[string]*tally{goesBack: {}, staysLive: {}, inOutage: {}, untouched: {}, afterLoss: {}}
	var untrue, grave tally
	for _, r := range all {
		for _, v := range r.releases {
			if kind := r.findPageLimit(v); kind != "" {
				withinLimit[kind].add(v.countPages() <= pageLimits[kind])
			}
			if v.wasGrave {
				grave.add(v.wasPagedInTime)
			}
			for _, m := range v.pages {
				untrue.add(r.isProvenFalse(v, m))
			}
		}
	}
	var rows strings.Builder
	for _, kind := range []string{goesBack, staysLive, inOutage, afterLoss, untouched} {
		fmt.Fprintf(&rows, "| %s | %s |\n", kind, withinLimit[kind])
	}
	fmt.Fprintf(&rows, "| pages that a later rollback proves false | %s |\n| grave harm that lasts 3m, and has paged by then | %s |\n", untrue, grave)
	return rows.String()
}
