package draw

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const (
	targetSeenHarming claim = "automatic rollbacks to a version that was seen doing harm"
	goodTargetSkipped claim = "automatic rollbacks that skip a good version which a label or `live` shows"
	targetByMode      claim = "targets that depend on an earlier release's mode"
	wrongPredecessor  claim = "pages that name another version as replaced than a label or `live` shows"
	endedTooSoon      claim = "watches that end while their deployment still serves, or only seems gone"
	staleQuestion     claim = "questions about a version that a label or `live` has shown gone for 3m"
	goodNewsOfBad     claim = "bad versions that pass as good news"
	unlistedRelease   claim = "versions that were seen doing harm, and that the report doesn't list"
	untoldWorsening   claim = "outages that a rollback caused, without a page within 3m"
	falseWorsening    claim = "good rollbacks that are called worse"
	inexactTotals     claim = "totals that are unknown or more than 10% off, from 100 failed requests on"
	overstatedTotals  claim = `totals that are more than 10% off, without "at least" or above the truth`
)

var historyClaims = []claim{
	targetSeenHarming, goodTargetSkipped, targetByMode, wrongPredecessor, endedTooSoon, staleQuestion, goodNewsOfBad, unlistedRelease,
	untoldWorsening, falseWorsening, inexactTotals, overstatedTotals,
}

const (
	timeToNotice = 3 * minute
	// Totals may be off by totalsTolerance from leastFailed requests on.
	totalsTolerance, leastFailed = 0.1, 100
)

// tenure is a time in which the platform ran a version. It ends with the rollout of the next.
type tenure struct {
	version
	from, until    int
	wasSeenHarming bool
	askedUntil     int // 0: no question was about it
}

type decidedRollback struct {
	at       int
	from, to string
}

// HistoryResult has what served, and what Bakewatch has made of it.
type HistoryResult struct {
	History
	tenures  []*tenure
	suffered map[int]trouble
	usesMode bool

	rollbacks, rollbacksInOtherMode []decidedRollback
	journal                         []watcher.Entry
	messages                        []actions.Message
	log                             harness.Outcome
}

// findTenure returns the version's last that had begun by then.
func (r HistoryResult) findTenure(name string, at int) *tenure {
	for _, t := range slices.Backward(r.tenures) {
		if t.name == name && t.from <= at {
			return t
		}
	}
	return &tenure{}
}

func (r HistoryResult) String() string {
	return fmt.Sprintf("%s: %s", cmp.Or(r.Mistake(), "right"), r.History)
}

// Story returns the rulings and messages.
func (r HistoryResult) Story() string { return r.log.Story }

// Mistake names the claims that were broken.
func (r HistoryResult) Mistake() string {
	counted := tallies{}
	r.count(counted)
	return counted.describeBroken(historyClaims)
}

func (r HistoryResult) count(ts tallies) {
	for _, back := range r.rollbacks {
		r.countTarget(ts, back)
		r.countWorsening(ts, back)
	}
	if r.usesMode {
		isSame := func(a, b decidedRollback) bool { return a.to == b.to }
		ts.add(targetByMode, !slices.EqualFunc(r.rollbacks, r.rollbacksInOtherMode, isSame))
	}
	for _, m := range r.messages {
		r.countMessage(ts, m)
	}
	var reports report.History
	for _, e := range r.journal {
		reports.AddEntry(e)
	}
	for _, release := range reports.ListLanes(watched)[0].Releases {
		t := r.findTenure(release.Version, harness.SecondOf(release.DeployedAt))
		r.countEnd(ts, t, release)
		if t.isBad() && t.wasSeenHarming {
			ts.add(unlistedRelease, !release.HadTrouble())
			r.countTotals(ts, t, release.Markdown(time.UTC))
		}
	}
}

func (r HistoryResult) countTarget(ts tallies, back decidedRollback) {
	isHarmful := func(t *tenure) bool { return t.name == back.to && t.isBad() && t.wasSeenHarming }
	ts.add(targetSeenHarming, slices.ContainsFunc(r.tenures, isHarmful))
	if before := r.findPredecessor(back.from, back.at); r.hasWitness() && !before.isBad() {
		ts.add(goodTargetSkipped, back.to != before.name)
	}
}

func (r HistoryResult) findPredecessor(name string, at int) *tenure {
	return r.tenures[max(0, slices.Index(r.tenures, r.findTenure(name, at))-1)]
}

// countWorsening begins when the users are first worse off.
func (r HistoryResult) countWorsening(ts tallies, back decidedRollback) {
	saysWorse := func(m actions.Message) bool { return strings.Contains(m.PlainText(), "worse since the rollback") }
	before, restored := r.suffered[back.at].failing, r.findTenure(back.to, back.at+minute)
	isWorse := func(t int) bool { return r.suffered[t].failing >= before+graveShare }
	onset := r.findTenure(back.from, back.at).until
	switch {
	case !isWorse(onset + timeToNotice):
		ts.add(falseWorsening, !restored.isBad() && slices.ContainsFunc(r.messages, saysWorse))
	default:
		for isWorse(onset - tick) {
			onset -= tick
		}
		ts.add(untoldWorsening, !slices.ContainsFunc(r.messages, func(m actions.Message) bool {
			return saysWorse(m) && m.Audience == actions.AudiencePage && harness.SecondOf(m.At) <= onset+timeToNotice
		}))
	}
}

var replacedVersion = regexp.MustCompile(`replacing (\d+\.\d+)`)

func (r HistoryResult) countMessage(ts tallies, m actions.Message) {
	at := harness.SecondOf(m.At)
	if named := replacedVersion.FindStringSubmatch(m.PlainText()); named != nil && r.hasWitness() && m.Audience == actions.AudiencePage {
		ts.add(wrongPredecessor, named[1] != r.findPredecessor(m.Version, at).name)
	}
	if t := r.findTenure(m.Version, at); t.isBad() && t.until > at && m.Topic == string(watcher.EntryWatchClosed) {
		ts.add(goodNewsOfBad, m.Level == actions.LevelGood)
	}
}

func (r HistoryResult) countEnd(ts tallies, t *tenure, release *report.Release) {
	if t.askedUntil > 0 && t.until != forever && r.hasWitness() {
		ts.add(staleQuestion, t.askedUntil > t.until+timeToNotice)
	}
	next := slices.Index(r.tenures, t) + 1
	ended := slices.IndexFunc(r.journal, func(e watcher.Entry) bool { return e.Seq > release.WatchSeq && e.Outcome != "" })
	isCutShort := ended >= 0 && r.journal[ended].Outcome == watcher.OutcomeSuperseded
	ts.add(endedTooSoon, isCutShort && (next == len(r.tenures) || harness.SecondOf(r.journal[ended].At) < r.tenures[next].from))
}

var failedInReport = regexp.MustCompile(`Failed requests: (At least )?[\d,]+.* ([\d,]+) more than usual(?:.* about ([\d,]+) more got no answer)?`)

// countTotals is for an incident of failures that is over. Requests that no instance answered have failed too.
func (r HistoryResult) countTotals(ts tallies, t *tenure, text string) {
	truth, isCountable := 0.0, t.until != forever && t.fault.symptom == failing
	for at := t.from; at < min(t.until, t.from+day)+tick; at += tick {
		truth += r.suffered[at].failing * r.days.service.rate * tick
	}
	isCountable = isCountable && r.suffered[t.until+tick].failing == 0
	if !isCountable || truth < leastFailed {
		return
	}
	found := failedInReport.FindStringSubmatch(text)
	if found == nil {
		ts.add(inexactTotals, true)
		return
	}
	told, _ := strconv.ParseFloat(strings.ReplaceAll(found[2], ",", ""), 64)
	lost, _ := strconv.ParseFloat(strings.ReplaceAll(found[3], ",", ""), 64)
	told += lost
	isOff := math.Abs(told-truth) > totalsTolerance*truth
	ts.add(inexactTotals, isOff)
	ts.add(overstatedTotals, isOff && (told > truth || found[1] == ""))
}

// FormatHistoriesReport returns a table of Markdown.
func FormatHistoriesReport(all []HistoryResult) string {
	counted := tallies{}
	for _, r := range all {
		r.count(counted)
	}
	return counted.format(historyClaims)
}
