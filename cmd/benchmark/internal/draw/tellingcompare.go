package draw

import (
	"context"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// comparer holds the tellings of one story against its plain telling.
type comparer struct {
	story     Days
	planLines string
	plain     map[plainKind]told
}

// plainKind has the two differences that the manual promises. A version label can't tell settings apart, so they are
// judged as if there were none. And what is irreversible stays live.
type plainKind struct{ hasVersions, isIrreversible bool }

// told is what is kept of a run.
type told struct {
	accounts []*account
	log      string
	// trustsGhost says that a version which never ran has passed, or was some watch's target.
	trustsGhost bool
}

type difference struct {
	text, log string
	counts    timeCounts
}

// timeCounts are about the tellings of time.
type timeCounts struct{ tellings, different, healthy, healthyPaged, ghosts, trustedGhosts int }

func (c *timeCounts) add(more timeCounts) {
	c.tellings += more.tellings
	c.different += more.different
	c.healthy += more.healthy
	c.healthyPaged += more.healthyPaged
	c.ghosts += more.ghosts
	c.trustedGhosts += more.trustedGhosts
}

func (c comparer) countTime(t telling, retold told, isDifferent bool) (counts timeCounts) {
	if t.timeTelling == (timeTelling{}) {
		return counts
	}
	count := func(of *int, isSo bool) {
		if isSo {
			*of++
		}
	}
	counts.tellings = 1
	count(&counts.different, isDifferent)
	count(&counts.ghosts, t.ghost != ghost{})
	count(&counts.trustedGhosts, retold.trustsGhost)
	mightMislead := t.lead > 0 || t.label != "" && c.story.service.hasVersions
	for i, v := range c.story.versions {
		isAtRisk := mightMislead && !v.isBad()
		count(&counts.healthy, isAtRisk)
		count(&counts.healthyPaged, isAtRisk && retold.accounts[i].pages > 0)
	}
	return counts
}

func (c comparer) tellPlainly(ctx context.Context, like telling) (told, error) {
	labelsTell := like.naming != onlySettings && like.label == ""
	kind := plainKind{hasVersions: c.story.service.hasVersions && labelsTell, isIrreversible: like.mark != ""}
	if known, isKnown := c.plain[kind]; isKnown {
		return known, nil
	}
	story := c.story
	story.service.hasVersions = kind.hasVersions
	var t telling
	if kind.isIrreversible {
		t.mark = markedFirst
	}
	plain, err := story.tell(ctx, t, c.planLines)
	c.plain[kind] = plain
	return plain, err
}

// compare returns the first difference, or zero.
func (c comparer) compare(ctx context.Context, t telling) (difference, error) {
	plain, err := c.tellPlainly(ctx, t)
	if err != nil || t == (telling{}) {
		return difference{}, err
	}
	retold, err := c.story.tell(ctx, t, c.planLines)
	if err != nil {
		return difference{}, err
	}
	found := difference{text: c.findDifference(t, plain, retold)}
	found.counts = c.countTime(t, retold, found.text != "")
	found.log = fmt.Sprintf("plain:\n%s%s:\n%s", plain.log, t, retold.log)
	return found, nil
}

func (c comparer) findDifference(t telling, plain, retold told) string {
	if retold.trustsGhost {
		return ghostVersion + " never ran, but has passed or was a target"
	}
	for i, v := range c.story.versions {
		isLast := i == len(c.story.versions)-1
		want, got := *plain.accounts[i], *retold.accounts[i]
		isGuess := t.delay > longestProvenDelay && !c.story.service.hasVersions
		if isGuess && v.isBad() && got.pages > 0 && len(got.restored) == 0 && !slices.ContainsFunc(got.outcomes, isPass) {
			return "" // people are asked, and the rest is another story
		}
		if got.isFollowedEarly { // a person's order is about the announced version by then
			got.mayGoBack = want.mayGoBack
		}
		if isLast && t.ending != "" && !v.isBad() { // it is judged, but only a finished rollout passes
			want.outcomes, want.mayGoBack = slices.DeleteFunc(slices.Clone(got.outcomes), isPass), got.mayGoBack
		}
		if text := t.compareAccounts(&want, &got, t.mark != "" && isLast); text != "" {
			return v.name + " " + text
		}
	}
	return ""
}

func isPass(o watcher.WatchOutcome) bool { return o == watcher.OutcomePassed }

func (t telling) compareAccounts(plain, retold *account, isMarked bool) string {
	delay := retold.endedAt - plain.endedAt
	isRolledBack, dueAt := len(plain.restored) > 0, max(plain.endedAt, retold.announcedAt)
	switch timing := t.loosestTiming(); {
	case isMarked && t.mark == markedInStep && retold.isOvertaken: // the mark was never sent
	case isMarked && (len(retold.restored) > 0 || retold.mayGoBack):
		return "is irreversible, but " + retold.describeResult()
	case plain.describeResult() != retold.describeResult():
		return fmt.Sprintf("%s; told plainly, %s", retold.describeResult(), plain.describeResult())
	case len(retold.omissions) > 0:
		return "lacks its commit, artifact or deployer in " + rules.JoinAnd(slices.Compact(retold.omissions))
	case timing == sameTimesAndPages && plain.pages != retold.pages, timing == samePages && plain.pages != retold.pages:
		return fmt.Sprintf("pages %d times instead of %d", retold.pages, plain.pages)
	case timing == sameTimesAndPages && delay != 0, timing == laterByOutage && delay > t.outage.until-t.outage.from+longestBackoff:
		return fmt.Sprintf("is decided at %s instead of %s", harness.FormatSecond(retold.endedAt), harness.FormatSecond(plain.endedAt))
	case timing == samePages && isRolledBack && delay > catchUpTime, timing == soonAfterEvent && isRolledBack && retold.endedAt > dueAt+catchUpTime:
		return fmt.Sprintf("is decided at %s, though that was due at %s", harness.FormatSecond(retold.endedAt), harness.FormatSecond(dueAt))
	}
	return ""
}

func (t telling) loosestTiming() (loosest timing) {
	for _, a := range slices.Concat(aspects, timeAspects) {
		without := t
		a.clear(&without)
		if without != t {
			loosest = max(loosest, a.timing)
		}
	}
	return loosest
}

func (a *account) describeResult() string {
	return fmt.Sprintf("ends=%v restores=%v recovers=%t may-go-back=%t", a.outcomes, a.restored, a.hasRecovered, a.mayGoBack)
}
