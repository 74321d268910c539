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

// Users are harmed from so many more errors, or seconds, on.
const harmfulShare, harmfulDelay = 0.01, 0.05

const (
	// timeToTell is how long the result of a rollback may take, once it shows.
	timeToTell = 4 * minute
	// timeToSeeEnd is a minute without trouble, a scrape, and an evaluation.
	timeToSeeEnd = 90
)

// claim is a row of the report. Each counts what should never happen.
type claim string

const (
	falseRecovery  claim = `"has recovered" while harm goes on`
	falseHarm      claim = `"still there" while users are served well`
	falsePass      claim = `"passed" while the version does harm`
	falseBlame     claim = `"likely cause" of a healthy version, after its rollback didn't help`
	stalePage      claim = "pages about trouble that is over"
	harmfulTarget  claim = "automatic rollbacks to a version whose harm came with it, or was worse"
	skippedTarget  claim = "automatic rollbacks that skip a good version"
	lostFix        claim = "working fixes that are rolled back"
	lostAcceptance claim = "accepted changes that are rolled back or page"
	lateRollback   claim = "versions with a late event that are rolled back for a later outage"
	lateResult     claim = "rollbacks that didn't help or missed an instance, without a page within 4m"
	falseResult    claim = "rollbacks that helped, and page"
	untoldEnd      claim = "outages that outlast a rollback, and whose end isn't told"
	stuckReturn    claim = "bad versions that come back, and that no vote takes back"
	untoldMorning  claim = "night releases that break in the morning, without a page"
	refusedPerson  claim = "bad versions that still do harm, and that no person can roll back"
)

var claims = []claim{
	falseRecovery, falseHarm, falsePass, falseBlame, stalePage, harmfulTarget, skippedTarget, lostFix, lostAcceptance, lateRollback,
	lateResult, falseResult, untoldEnd, stuckReturn, untoldMorning, refusedPerson,
}

// AftermathResult compares what Bakewatch has said and done with what really served.
type AftermathResult struct {
	story string
	DaysResult
}

// tallies are by claim.
type tallies map[claim]tally

func (ts tallies) add(c claim, isWrong bool) {
	t := ts[c]
	t.add(isWrong)
	ts[c] = t
}

func (ts tallies) describeBroken(all []claim) string {
	var broken []string
	for _, c := range all {
		if ts[c].yes > 0 {
			broken = append(broken, string(c))
		}
	}
	return strings.Join(broken, "; ")
}

func (ts tallies) format(all []claim) string {
	var table strings.Builder
	table.WriteString("| what | measured |\n|---|---|\n")
	for _, c := range all {
		fmt.Fprintf(&table, "| %s | %s |\n", c, ts[c])
	}
	return table.String()
}

func (r AftermathResult) String() string {
	return fmt.Sprintf("%s: story=%s %s [%s]", cmp.Or(r.Mistake(), "right"), r.story, r.days, strings.Join(r.notes, "; "))
}

// Mistake names the claims that were broken.
func (r AftermathResult) Mistake() string {
	counted := tallies{}
	r.count(counted)
	return counted.describeBroken(claims)
}

func (r AftermathResult) isHarm(t trouble) bool {
	return t.failing >= harmfulShare || t.delay >= harmfulDelay && r.story != storyOfAcceptance
}

// hadHarm is about any tick of some seconds up to t.
func (r AftermathResult) hadHarm(seconds, t int) bool {
	for ago := 0; ago <= seconds; ago += tick {
		if r.isHarm(r.suffered[t-ago]) {
			return true
		}
	}
	return false
}

func (r AftermathResult) count(ts tallies) {
	for _, m := range r.messages {
		r.countMessage(ts, m)
	}
	for _, back := range r.rollbacks {
		r.countTarget(ts, back)
		r.countResult(ts, back)
	}
	for _, v := range r.releases {
		r.countRelease(ts, v)
	}
	switch last := r.releases[len(r.releases)-1]; r.story {
	case storyOfReturn:
		ts.add(stuckReturn, !last.wasRolledBack)
	case storyOfNight:
		ts.add(untoldMorning, !slices.ContainsFunc(last.pages, func(m actions.Message) bool { return r.hadHarm(0, harness.SecondOf(m.At)) }))
	}
}

func (r AftermathResult) countMessage(ts tallies, m actions.Message) {
	at := harness.SecondOf(m.At)
	v := r.releases[max(0, slices.IndexFunc(r.releases, func(v *deployed) bool { return v.name == m.Version }))]
	switch {
	case m.Audience == actions.AudiencePage:
		if m.Level == actions.LevelUrgent && v.fault.symptom != down && r.story != storyOfAcceptance { // others may serve for an instance that crashes
			ts.add(stalePage, !r.hadHarm(timeToSeeEnd, at))
		}
	case m.Level == actions.LevelGood && strings.HasSuffix(m.Title, "has recovered"):
		ts.add(falseRecovery, r.hadHarm(0, at))
	case strings.Contains(m.PlainText(), "still there"):
		ts.add(falseHarm, !r.hadHarm(timeToSeeEnd, at))
	case strings.HasSuffix(m.Title, " passed"):
		ts.add(falsePass, v.isBad() && r.hadHarm(0, at))
	}
}

// countTarget allows a version whose harm began after its pass, unless that was a quarter worse than the present one's.
func (r AftermathResult) countTarget(ts tallies, back rollback) {
	const worse = 1.25
	if !back.isAutomatic {
		return
	}
	then, now := r.suffered[back.to.liveAt+back.to.life-tick], r.suffered[back.at]
	wasNoWorse := then.failing <= worse*now.failing && then.delay <= worse*now.delay
	beganAfterPass := back.to.outcome == watcher.OutcomePassed && !r.hadHarm(0, back.to.liveAt+lastLife)
	isAllowed := beganAfterPass && wasNoWorse
	ts.add(harmfulTarget, back.to.isBad() && !isAllowed)
	ts.add(skippedTarget, back.skipped != nil)
}

// countResult begins when the first instance of the target serves.
func (r AftermathResult) countResult(ts tallies, back rollback) {
	showsAt := back.at + tick + r.days.service.startTime
	toldAt := r.findMessage(back.at, func(m actions.Message) bool {
		return m.Audience == actions.AudiencePage && m.Topic == string(watcher.EntryRollbackVerification) && m.Version == back.from.name
	})
	doneAt := showsAt + back.from.rollbackTakes + tick
	older := r.suffered[back.from.firstWorkAt-minute].failing
	switch {
	case older >= harmfulShare && older < graveShare && r.suffered[doneAt].failing <= older && r.suffered[back.at].failing > older: // it has worked
	case showsAt+timeToTell > back.from.liveAt+back.from.life: // the next release came too soon
	case !r.hadHarm(0, doneAt):
		ts.add(falseResult, toldAt != forever)
	case r.hadHarm(0, doneAt+timeToTell):
		ts.add(lateResult, toldAt > showsAt+timeToTell)
	}
	if v := back.from; v.intent == feature && toldAt != forever && v.distracted.until < v.life {
		ts.add(falseBlame, v.isStillBlamed)
		ts.add(untoldEnd, r.findMessage(v.liveAt+v.distracted.until, func(m actions.Message) bool { return m.Level == actions.LevelGood }) == forever)
	}
}

// findMessage returns the time of the first that matches, or forever.
func (r AftermathResult) findMessage(from int, matches func(actions.Message) bool) int {
	for _, m := range r.messages {
		if harness.SecondOf(m.At) >= from && matches(m) {
			return harness.SecondOf(m.At)
		}
	}
	return forever
}

func (r AftermathResult) countRelease(ts tallies, v *deployed) {
	switch {
	case v.intent == workingFix:
		ts.add(lostFix, v.wasRolledBack)
	case v.eventDelay > 0:
		ts.add(lateRollback, v.wasRolledBack)
	case v.intent == purpose && r.isAccepted && v.changeOf != v.name:
		ts.add(lostAcceptance, v.wasRolledBack || len(v.pages) > 0)
	case v.isBad() && (v.rollbackMisses || !v.wasRolledBack) && r.hadHarm(0, v.liveAt+v.life-tick):
		ts.add(refusedPerson, !v.couldBeRolledBack)
	}
}

// FormatAftermathReport returns a page of Markdown.
func FormatAftermathReport(all []AftermathResult) string {
	if len(all) == 0 {
		return ""
	}
	counted := tallies{}
	for _, r := range all {
		r.count(counted)
	}
	return fmt.Sprintf("# After the decision (seeds %d to %d)\n\n", all[0].days.seed, all[len(all)-1].days.seed) + counted.format(claims)
}
