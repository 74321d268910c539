package draw

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/watcher"
)

// DaysResult is what Bakewatch made of a run of releases.
type DaysResult struct {
	days       Days
	notes      []string
	releases   []*deployed
	rollbacks  []rollback
	log        harness.Outcome
	isAccepted bool
	messages   []actions.Message
	suffered   map[int]trouble
	// pagesAfterAcceptance are about versions that have no fault.
	pagesAfterAcceptance []string

	fingerprint    *fingerprint
	failedRequests float64
}

type rollback struct {
	at          int
	from, to    *deployed
	skipped     *deployed // nil: no good version
	isAutomatic bool
}

// Story returns the verdicts, rulings and messages in order of time.
func (r DaysResult) Story() string { return r.log.Story }

// String says in one line what went wrong, and what was drawn.
func (r DaysResult) String() string {
	return fmt.Sprintf("%s: %s [%s]", cmp.Or(r.Mistake(), "right"), r.days, strings.Join(r.notes, "; "))
}

// Mistake names the wrong targets, and the versions with a wrong outcome or wrong pages.
func (r DaysResult) Mistake() string {
	var all []string
	for _, back := range r.rollbacks {
		if back.skipped != nil {
			all = append(all, fmt.Sprintf("%s goes to %s and skips %s", back.from.name, back.to.name, back.skipped.name))
		}
		if back.isAutomatic && back.to.hasShownHarm() {
			all = append(all, fmt.Sprintf("%s lands on the bad %s", back.from.name, back.to.name))
		}
	}
	for _, v := range r.releases {
		if v.mustPass() && v.outcome != watcher.OutcomePassed {
			all = append(all, fmt.Sprintf("the healthy %s ends as %s", v.name, cmp.Or(v.outcome, watcher.OutcomeSuperseded)))
		}
		if v.intent == workingFix && v.wasRolledBack {
			all = append(all, fmt.Sprintf("the fix %s is rolled back", v.name))
		}
	}
	var incidents tally
	r.countPlainIncidents(&incidents)
	if incidents.yes < incidents.all {
		all = append(all, "a plainly bad release stays live")
	}
	return strings.Join(slices.Concat(all, r.listWrongPages(), r.listNoisyReleases()), ", ")
}

type tally struct{ yes, all int }

func (t *tally) add(is bool) {
	t.all++
	if is {
		t.yes++
	}
}

func (t tally) String() string { return fmt.Sprintf("%d of %d", t.yes, t.all) }

const daysReport = `# Drawn days with %s (seeds %d to %d)

| what | measured |
|---|---|
| automatic rollbacks that skip a good version | %s |
| automatic rollbacks to a version whose harm showed | %s |
| healthy releases with enough time and traffic that pass | %s |
| releases whose harm showed that are rolled back | %s |
| plainly bad releases that go back by themselves, even if more follow | %s |
| their median time from their first work, after two clean starts | %s |
| fixes that work, and are rolled back | %s |
| healthy releases in an outage: rolled back | %s |
| the same: ends blamed | %s |
`

// FormatDaysReport returns a page of Markdown.
func FormatDaysReport(plan string, all []DaysResult) string {
	if len(all) == 0 {
		return ""
	}
	var skips, badTargets, passes, caught, incidents, fixes, inOutage, blamed tally
	var times []int
	for _, r := range all {
		times = append(times, r.listTimesAfterCleanStarts()...)
		r.countPlainIncidents(&incidents)
		for _, back := range r.rollbacks {
			if back.isAutomatic {
				skips.add(back.skipped != nil)
				badTargets.add(back.to.hasShownHarm())
			}
		}
		for _, v := range r.releases {
			if v.mustPass() {
				passes.add(v.outcome == watcher.OutcomePassed)
			}
			if v.intent == workingFix {
				fixes.add(v.wasRolledBack)
			}
			if v.distraction.isOutage() {
				inOutage.add(v.wasRolledBack)
				blamed.add(v.wasRolledBack && !v.wasCleared)
			}
			if v.hasShownHarm() {
				caught.add(v.wasRolledBack)
			}
		}
	}
	return fmt.Sprintf(daysReport, plan, all[0].days.seed, all[len(all)-1].days.seed, skips, badTargets, passes, caught, incidents, formatMedian(times), fixes, inOutage, blamed) + formatPageRows(all)
}

func formatMedian(times []int) string {
	if len(times) == 0 {
		return "none"
	}
	slices.Sort(times)
	return fmt.Sprintf("%s, of %d", duration(times[len(times)/2]), len(times))
}
