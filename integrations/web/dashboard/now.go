package dashboard

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/watcher"
)

// With these, the page stays small however many watches there are. The filter finds the others.
const (
	maxWatchesWithPlots = 15
	maxWatchesAsLines   = 100
	maxEndedWatches     = 50
	maxBannerLines      = 10
)

const recentPeriod = 24 * time.Hour // not "today", which is empty at 2 a.m.

type nowPage struct {
	Filter                 laneFilter
	FirstQuestion          *watchBanner
	OtherQuestions         shortList[*shownWatch]
	QuestionsOutsideFilter int
	OpenApprovals          shortList[openApproval]
	Problems               shortList[laneProblem]
	Refusals               shortList[Mistake]
	RunningCount           int
	RunningWithPlots       []*shownWatch
	RunningAsLines         shortList[*shownWatch]
	Ended                  shortList[endedWatch]
}

// shortList is the beginning of a list.
type shortList[T any] struct {
	Shown          []T
	Omitted, Total int
}

func newShortList[T any](all []T, limit int) shortList[T] {
	shown := all[:min(len(all), limit)]
	return shortList[T]{shown, len(all) - len(shown), len(all)}
}

func (d *Dashboard) buildNowPage(r pageRequest) (page, error) {
	allLanes, err := d.ListLanes(r.Context())
	if err != nil {
		return page{}, err
	}
	filter, lanes := d.filterLanes(allLanes, r.URL.Query())
	questions, running := listOpenWatchesMostUrgentFirst(lanes, r)
	slices.SortStableFunc(running, func(a, b *shownWatch) int { return compareTrueFirst(!a.isUntroubled(), !b.isUntroubled()) })
	plotted := min(len(running), maxWatchesWithPlots)
	if i := slices.IndexFunc(running[:plotted], (*shownWatch).isUntroubled); i >= 0 {
		plotted = i
	}
	content := nowPage{
		Filter:                 filter,
		QuestionsOutsideFilter: countQuestions(allLanes) - countQuestions(lanes),
		OpenApprovals:          newShortList(listOpenApprovals(lanes), maxBannerLines),
		Problems:               newShortList(d.listLaneProblems(lanes, r.now), maxBannerLines),
		Refusals:               newShortList(d.listDistinctRefusals(), maxRefusalLines),
		RunningCount:           len(running),
		RunningWithPlots:       running[:plotted],
		RunningAsLines:         newShortList(running[plotted:], maxWatchesAsLines),
		Ended:                  newShortList(d.listRecentlyEndedWatches(lanes, r.now), maxEndedWatches),
	}
	title := "Now"
	if len(questions) > 0 {
		title = questions[0].pageTitle()
		content.FirstQuestion = new(newWatchBanner(questions[0], r, allLanes))
		content.OtherQuestions = newShortList(questions[1:], maxBannerLines)
	}
	return page{Title: title, Section: "Now", UpdatesItself: true, templateName: "now", content: content}, nil
}

// maxRefusalLines leaves the page to the watches.
const maxRefusalLines = 3

// listDistinctRefusals keeps the newest of those with the same sender and reason.
func (d *Dashboard) listDistinctRefusals() (distinct []Mistake) {
	if d.ListRefusals == nil {
		return nil
	}
	for _, m := range d.ListRefusals() {
		if !slices.ContainsFunc(distinct, func(known Mistake) bool { return known.Place == m.Place && known.Message == m.Message }) {
			distinct = append(distinct, m)
		}
	}
	return distinct
}

func listOpenWatchesMostUrgentFirst(lanes []watcher.LaneView, r pageRequest) (questions, running []*shownWatch) {
	timeLeft := map[*shownWatch]time.Duration{}
	for _, lane := range lanes {
		if lane.OpenWatch == nil {
			continue
		}
		w := newShownWatch(*lane.OpenWatch, r.now)
		timeLeft[w] = math.MaxInt64
		if c := w.Countdown(); c != nil {
			timeLeft[w] = c.EndsAt.Sub(r.now)
		}
		if w.State == stateAsking {
			questions = append(questions, w)
		} else {
			running = append(running, w)
		}
	}
	slices.SortStableFunc(questions, func(a, b *shownWatch) int {
		return cmp.Or(compareTrueFirst(a.canBeAnsweredBy(r.viewer.Person), b.canBeAnsweredBy(r.viewer.Person)), cmp.Compare(timeLeft[a], timeLeft[b]))
	})
	slices.SortStableFunc(running, func(a, b *shownWatch) int {
		return cmp.Or(compareWorstFirst(a.State, b.State), compareTrueFirst(a.MayStillBreach(), b.MayStillBreach()), compareTrueFirst(a.ElsewhereText != "", b.ElsewhereText != ""), cmp.Compare(timeLeft[a], timeLeft[b]))
	})
	return questions, running
}

// isUntroubled reports whether one line says all about an open watch. A stage may wait to be promoted.
func (w *shownWatch) isUntroubled() bool {
	return compareWorstFirst(w.State, stateRollingOut) >= 0 && w.ElsewhereText == "" && w.OwnSignsText == "" && w.CallersText == "" && w.RolloutFailureText == "" && w.Stage == nil
}

func countQuestions(lanes []watcher.LaneView) (count int) {
	for _, lane := range lanes {
		if lane.OpenWatch != nil && lane.OpenWatch.Question != nil {
			count++
		}
	}
	return count
}

// endedWatch is cheap to sort. Only the few that are shown become a shownWatch.
type endedWatch struct {
	*watcher.PastWatch
	lane    *watcher.LaneView
	now     time.Time
	history *History
}

func (e endedWatch) Shown() *shownWatch { return newShownWatch(e.ToView(e.lane.Lane), e.now) }

func (e endedWatch) isGoodNews() bool {
	return e.Outcome == watcher.OutcomePassed && !e.Record.PassedOnlyInShadow()
}

// WasYesterday goes by the zone that the page shows.
func (e endedWatch) WasYesterday() bool { return e.ClosedAt.In(e.now.Location()).Day() != e.now.Day() }

// Why says what was wrong and how it was handled, or returns "".
func (e endedWatch) Why() string {
	switch release := e.history.FindRelease(e.WatchSeq); {
	case e.IsFalseAlarm:
		return "It was a false alarm."
	case e.IsCleared:
		return e.Shown().DescribeDoubtOfBlame()
	case release.HadTrouble():
		return joinSentences(phrase.Symptom(release.DescribeProblem()), release.DescribeResponse(), release.KeptBy)
	case e.Outcome == watcher.OutcomePassed:
		return joinSentences(release.UncountedBreach, e.Changes.DescribeChanges(), e.Changes.DescribeLater())
	}
	return e.Shown().Headline().Support
}

func (d *Dashboard) listRecentlyEndedWatches(lanes []watcher.LaneView, now time.Time) (ended []endedWatch) {
	for i := range lanes {
		for j := range lanes[i].PastWatches {
			if past := &lanes[i].PastWatches[j]; now.Sub(past.ClosedAt) < recentPeriod {
				ended = append(ended, endedWatch{past, &lanes[i], now, d.History})
			}
		}
	}
	slices.SortFunc(ended, func(a, b endedWatch) int {
		if len(ended) > maxEndedWatches && a.isGoodNews() != b.isGoodNews() {
			return compareTrueFirst(!a.isGoodNews(), !b.isGoodNews()) // trouble must not be cut off
		}
		return cmp.Or(b.ClosedAt.Compare(a.ClosedAt), cmp.Compare(b.WatchSeq, a.WatchSeq))
	})
	return ended
}
