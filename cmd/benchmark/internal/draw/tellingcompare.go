package draw

import (
	"context"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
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
}

type difference struct{ text, log string }

func (c comparer) tellPlainly(ctx context.Context, like telling) (told, error) {
	kind := plainKind{hasVersions: c.story.service.hasVersions && like.naming != onlySettings, isIrreversible: like.mark != ""}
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
	for i, v := range c.story.versions {
		isMarked := t.mark != "" && i == len(c.story.versions)-1
		if text := t.compareAccounts(plain.accounts[i], retold.accounts[i], isMarked); text != "" {
			return difference{v.name + " " + text, fmt.Sprintf("plain:\n%s%s:\n%s", plain.log, t, retold.log)}, nil
		}
	}
	return difference{}, nil
}

func (t telling) compareAccounts(plain, retold *account, isMarked bool) string {
	delay := retold.endedAt - plain.endedAt
	switch timing := t.loosestTiming(); {
	case isMarked && t.mark == markedInStep && retold.isOvertaken: // the mark was never sent
	case isMarked && (len(retold.restored) > 0 || retold.mayGoBack):
		return "is irreversible, but " + retold.describeResult()
	case plain.describeResult() != retold.describeResult():
		return fmt.Sprintf("%s; told plainly, %s", retold.describeResult(), plain.describeResult())
	case len(retold.omissions) > 0:
		return "lacks its commit, artifact or deployer in " + rules.JoinAnd(slices.Compact(retold.omissions))
	case timing == sameTimesAndPages && plain.pages != retold.pages:
		return fmt.Sprintf("pages %d times instead of %d", retold.pages, plain.pages)
	case timing == sameTimesAndPages && delay != 0, timing == laterByOutage && delay > t.outage.until-t.outage.from+longestBackoff:
		return fmt.Sprintf("is decided at %s instead of %s", harness.FormatSecond(retold.endedAt), harness.FormatSecond(plain.endedAt))
	}
	return ""
}

func (t telling) loosestTiming() (loosest timing) {
	for _, a := range aspects {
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
