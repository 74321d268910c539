package dashboard

import (
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// releaseRow is a release in a list.
type releaseRow struct {
	WatchSeq                    uint64 // 0: no link
	Date, Name, Word, Icon, Why string
	IsQuarantined               bool
}

func newReleaseRow(r *report.Release, now time.Time) releaseRow {
	return releaseRow{
		WatchSeq: r.WatchSeq, Date: formatDay(r.DeployedAt, now), Name: r.Name(), Word: r.State().Word, Icon: chooseReleaseIcon(r),
		Why: joinSentences(r.DescribeProblem(), r.DescribeResponse(), r.KeptBy),
	}
}

func chooseReleaseIcon(r *report.Release) string {
	switch {
	case r.IsAsking():
		return "asked"
	case r.HasPassed():
		return "passed"
	case r.IsFalseAlarm:
		return "well"
	case r.Remedy == report.RemedyRevert, r.Remedy == report.RemedyRollback && r.Outcome == "":
		return "back"
	case r.Remedy == report.RemedyFix, r.IsBreachedNow(), r.Outcome == watcher.OutcomePassed: // only in shadow mode
		return "worse"
	case r.Outcome == "":
		return "rolling"
	}
	return stateOfOutcome(r.Outcome, false).Icon
}

// formatDay adds the year only if the day could be mistaken. It never says "today", which is wrong on paper.
func formatDay(t, now time.Time) string {
	if now.Sub(t) > 300*24*time.Hour {
		return t.In(now.Location()).Format("2 Jan 2006")
	}
	return t.In(now.Location()).Format("2 Jan")
}

// pager leads through a long list.
type pager struct {
	First, Last, Total int
	Previous, Next     string // relative addresses; empty: there is no such page
}

// cutToPage returns the page that the query asks for, or the nearest one.
func cutToPage[T any](all []T, size int, path string, query url.Values) ([]T, pager) {
	pages := max(1, (len(all)+size-1)/size)
	number, _ := strconv.Atoi(query.Get("page"))
	number = min(max(number, 1), pages)
	link := func(number int) string {
		if number < 1 || number > pages {
			return ""
		}
		other := url.Values{}
		maps.Copy(other, query)
		other.Set("page", strconv.Itoa(number))
		return path + "?" + other.Encode()
	}
	p := pager{First: (number-1)*size + 1, Last: min(number*size, len(all)), Total: len(all), Previous: link(number - 1), Next: link(number + 1)}
	return all[p.First-1 : p.Last], p
}

// containsAllWords reports whether each word of the search is in one of the texts, in any case.
func containsAllWords(search string, texts ...string) bool {
	text := strings.ToLower(strings.Join(texts, " "))
	for word := range strings.FieldsSeq(strings.ToLower(search)) {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}
