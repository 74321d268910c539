package draw

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/watcher"
)

// This file has what must hold for each page of a shift. It reads their words, as people do.

// pageInShift is a page, and what was true.
type pageInShift struct {
	Told
	text    string
	release ShiftRelease
	shift   ShiftResult
}

var pageProperties = []struct {
	fault string
	has   func(pageInShift) bool
}{
	{"pages in shadow mode", func(p pageInShift) bool { return p.shift.shift.authority == inShadow }},
	{"promises a rollback that can't come", pageInShift.promisesTheImpossible},
	{"is proven false by the rollback", pageInShift.isProvenFalse},
	{"promises a time that has passed", pageInShift.promisesPastTime},
	{"waits for what doesn't hold it up", pageInShift.givesWrongReason},
	{"has the wrong number of votes", pageInShift.miscountsVotes},
	{"doesn't say when the calendar ends", pageInShift.hidesEndOfCalendar},
	{"gives up on a rollback that goes on", pageInShift.givesUpEarly},
}

// ListUntruePages says what is wrong with each.
func (r ShiftResult) ListUntruePages() (wrong []string) {
	for _, release := range r.Releases {
		for _, t := range release.Told {
			p := pageInShift{t, t.As(actions.AudiencePage).PlainText(), release, r}
			for _, property := range pageProperties {
				if t.IsPage() && property.has(p) {
					wrong = append(wrong, fmt.Sprintf("a page %s: %s\n%s", property.fault, describePage(t), p.text))
				}
			}
		}
	}
	return wrong
}

var (
	anyPromise   = regexp.MustCompile(`(?i)(rolls|rolling) back (by itself|only if|at \d|in \d|unless)|may (still )?roll back|before it rolls back`)
	timeToCome   = regexp.MustCompile(`(?:rolls back(?: by itself)?|ends|until) (?:at )?(\d\d:\d\d) UTC`)
	eitherAnswer = regexp.MustCompile(`Either answer needs (\d) of`)
	eachAnswer   = regexp.MustCompile(`Rolling back needs (\d) of .*Keeping it needs (\d) of`)
)

func (p pageInShift) promisesTheImpossible() bool {
	return !p.shift.shift.authority.mayActAlone && anyPromise.MatchString(p.text)
}

func (p pageInShift) isProvenFalse() bool {
	return p.Message.Version == p.release.Version && p.shift.result.isProvenFalse(p.release.truth, p.As(actions.AudiencePage))
}

// promisesPastTime takes a time of day for the nearer of its two dates.
func (p pageInShift) promisesPastTime() bool {
	return slices.ContainsFunc(timeToCome.FindAllStringSubmatch(p.text, -1), func(match []string) bool {
		at := findNextTime(p.Message.At, match[1])
		return !at.After(p.Message.At) || at.Sub(p.Message.At) > 12*time.Hour
	})
}

// findNextTime returns the first minute with this time of day that hasn't ended.
func findNextTime(now time.Time, timeOfDay string) time.Time {
	at := now.Truncate(time.Minute)
	for at.UTC().Format("15:04") != timeOfDay {
		at = at.Add(time.Minute)
	}
	return at
}

// givesWrongReason looks for a calendar that isn't on, and for a lack of another version while one is found healthy.
func (p pageInShift) givesWrongReason() bool {
	all, ruling := p.Message.PlainText(), p.Entry().Ruling
	blamesCalendar := strings.Contains(all, "calendar") && !p.isFrozen()
	hasControl := ruling != nil && ruling.BreachAttribution().HasHealthyControl
	missesControl := hasControl && strings.Contains(all, "No other version has enough traffic")
	return blamesCalendar || missesControl
}

func (p pageInShift) isFrozen() bool {
	return strings.HasSuffix(p.shift.shift.authority.name, underFreeze.name) && harness.SecondOf(p.Message.At)%hour < freezeLength
}

func (p pageInShift) hidesEndOfCalendar() bool {
	isAboutBreach := p.Entry().Kind == watcher.EntryRulingChanged && p.Entry().Ruling.DecidingRuleName != ""
	goesBackLater := p.shift.result.findAutomaticRollback(p.release.truth) != forever
	return isAboutBreach && p.isFrozen() && goesBackLater && !timeToCome.MatchString(p.text)
}

// miscountsVotes casts the votes of each answer until they decide.
func (p pageInShift) miscountsVotes() bool {
	w := watcher.RebuildLane(watchedLane, p.History).OpenWatch
	asksForRollback := p.Message.Question != nil && len(p.Message.Question.Summary) > 0
	if !asksForRollback || w.Question.IsVetoCountdown {
		return false
	}
	var said [2]string
	if match := eitherAnswer.FindStringSubmatch(p.text); match != nil {
		said = [2]string{match[1], match[1]}
	}
	if match := eachAnswer.FindStringSubmatch(p.text); match != nil {
		said = [2]string{match[1], match[2]}
	}
	return said != [2]string{countVotes(*w.Question, authority.ChoiceRollBack), countVotes(*w.Question, authority.ChoiceKeepVersion)}
}

func countVotes(q authority.Question, choice authority.VoteChoice) string {
	q.Votes = nil
	for i, person := range people {
		q = q.WithVoteApplied(authority.Vote{Person: person, Choice: choice})
		if _, isDecided := q.AgreedChoice(); isDecided {
			return fmt.Sprint(i + 1)
		}
	}
	return "no number"
}

// visibleStep is the longest pause between two instances in which a rollback still seems to go on.
const visibleStep = 3 * minute

func (p pageInShift) givesUpEarly() bool {
	v := p.release.truth
	i := slices.IndexFunc(p.shift.result.rollbacks, func(back rollback) bool { return back.from == v })
	if p.Entry().Kind != watcher.EntryRollbackVerification || i < 0 || v.rollbackTakes == 0 {
		return false
	}
	back := p.shift.result.rollbacks[i]
	isVisible := v.rollbackTakes/(v.service.instances-1) <= visibleStep
	return isVisible && !back.to.isBad() && harness.SecondOf(p.Message.At) < back.at+v.rollbackTakes
}
