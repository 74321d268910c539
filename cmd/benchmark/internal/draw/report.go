package draw

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
)

const reportHead = `# Drawn releases (seeds %d to %d)

Times count from the version's first work. The median is of all releases, so one that stays live counts as the slowest.

## Goals

| releases | goal | measured |
|---|---|---|
`

const tableHead = `
## %s

| kind | releases | passed | paged | rolled back | median | grave | paged late |
|---|---|---|---|---|---|---|---|
`

type results []Result

// FormatReport returns a page of Markdown.
func FormatReport(all []Result) string {
	if len(all) == 0 {
		return ""
	}
	var page strings.Builder
	fmt.Fprintf(&page, reportHead, all[0].release.seed, all[len(all)-1].release.seed)
	results(all).writeGoals(&page)
	for _, c := range classes {
		results(all).of(c).writeTable(&page, string(c))
	}
	return page.String() + "\n"
}

func (rs results) where(is func(Result) bool) results {
	return slices.DeleteFunc(slices.Clone(rs), func(r Result) bool { return !is(r) })
}

func (rs results) of(c class) results { return rs.where(func(r Result) bool { return r.class == c }) }

func (rs results) count(is func(Result) bool) int { return len(rs.where(is)) }

func (rs results) writeGoals(page *strings.Builder) {
	for _, g := range goals {
		fmt.Fprintf(page, "| %s | %s | %d of %d |\n", g.class, g.text, rs.of(g.class).count(g.counts), len(rs.of(g.class)))
	}
	fmt.Fprintf(page, "| %s | median no longer than in the last release | %s |\n", plainlyBad, harness.FormatSecond(rs.of(plainlyBad).medianRollback()))
	grave := rs.count(Result.isGrave)
	fmt.Fprintf(page, "| grave harm | all paged within 3m | %d of %d |\n", grave-rs.count(Result.isPagedLate), grave)
}

func (rs results) writeTable(page *strings.Builder, title string) {
	if len(rs) == 0 {
		return
	}
	byKind := map[string]results{}
	for _, r := range rs {
		kind := r.release.kind()
		byKind[kind] = append(byKind[kind], r)
	}
	fmt.Fprintf(page, tableHead, title)
	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		byKind[kind].writeRow(page, kind)
	}
	if len(byKind) > 1 {
		rs.writeRow(page, "all")
	}
}

func (rs results) writeRow(page *strings.Builder, kind string) {
	fmt.Fprintf(page, "| %s | %d | %d | %d | %d | %s | %d | %d |\n", kind, len(rs), rs.count(Result.hasPassed), rs.count(Result.isPaged),
		rs.count(Result.isRolledBack), harness.FormatSecond(rs.medianRollback()), rs.count(Result.isGrave), rs.count(Result.isPagedLate))
}

func (rs results) medianRollback() int {
	var times []int
	for _, r := range rs.where(Result.isRolledBack) {
		times = append(times, r.outcome.RolledBackAt-r.firstWorkAt)
	}
	if len(times) <= len(rs)/2 {
		return forever
	}
	slices.Sort(times)
	return times[len(rs)/2]
}
