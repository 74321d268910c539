//go:build long

package e2e

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/bakewatch/bakewatch/watcher"
)

// releaseResult is what became of one release.
type releaseResult struct {
	trial, program, version string
	want                    expectation
	addedToPlan             string
	failedBefore            float64              // more than a trace means that the machine was too busy
	failedShare             float64              // of the users' requests, until the watch ended or rolled back
	pagedAfter, backAfter   time.Duration        // 0: it didn't
	outcome                 watcher.WatchOutcome // empty: the watch is open
}

func (r releaseResult) wentBack() bool { return r.backAfter != 0 }
func (r releaseResult) paged() bool    { return r.pagedAfter != 0 }

func (r releaseResult) meets(want expectation) bool {
	switch want {
	case wantNothing:
		return true
	case wantBack:
		return r.wentBack()
	case wantPage:
		return r.wentBack() || r.paged()
	case wantQuiet:
		return !r.wentBack() && !r.paged()
	case wantToStay:
		return !r.wentBack()
	}
	return false
}

type releaseResults struct {
	mu   sync.Mutex
	list []releaseResult
}

func (all *releaseResults) add(r releaseResult) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.list = append(all.list, r)
}

func (all *releaseResults) formatTable() string {
	slices.SortFunc(all.list, func(a, b releaseResult) int {
		return cmp.Or(cmp.Compare(a.trial, b.trial), cmp.Compare(a.program, b.program))
	})
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "trial\tprogram\twant\tfailed before\tfailed\tpaged\tback\toutcome\tas wanted\tadded to init's")
	for _, r := range all.list {
		fmt.Fprintf(table, "%s\t%s %s\t%s\t%.1f%%\t%.0f%%\t%s\t%s\t%s\t%t\t%s\n", r.trial, r.program, r.version, r.want, 100*r.failedBefore, 100*r.failedShare,
			formatDelay(r.pagedAfter), formatDelay(r.backAfter), cmp.Or(r.outcome, "open"), r.meets(r.want), r.addedToPlan)
	}
	table.Flush()
	return text.String()
}

func formatDelay(d time.Duration) string {
	if d == 0 {
		return "-"
	}
	return d.Round(time.Second).String()
}

func (all *releaseResults) formatTotals() string {
	var bad, healthy, inOutage releaseTotals
	for _, r := range all.list {
		switch r.want {
		case wantQuiet:
			healthy.add(r)
		case wantToStay:
			inOutage.add(r)
		default:
			bad.add(r)
		}
	}
	return fmt.Sprintf("bad releases: %s\nhealthy releases: %s\nhealthy releases while the prober, a shared proxy or a database fails: %s", bad, healthy, inOutage)
}

type releaseTotals struct{ back, onlyPaged, neither int }

func (n *releaseTotals) add(r releaseResult) {
	switch {
	case r.wentBack():
		n.back++
	case r.paged():
		n.onlyPaged++
	default:
		n.neither++
	}
}

func (n releaseTotals) String() string {
	return fmt.Sprintf("of %d, %d went back by themselves, %d only paged, %d stayed without a page", n.back+n.onlyPaged+n.neither, n.back, n.onlyPaged, n.neither)
}
