package draw

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const situationsHead = `# Rare situations

*Bare metrics* have neither process metrics nor a version label. Times are the median and the longest.
They count from the start of the rollout or, if the fault begins later, from then.

| situation | releases | passed | paged | rolled back |
|---|---|---|---|---|
`

// FormatSituations returns a page of Markdown. It takes the results in the order of FindSituations.
func FormatSituations(all []Result) string {
	var page strings.Builder
	page.WriteString(situationsHead)
	for len(all) > 0 {
		first := all[0].release
		alike := results(all).where(func(r Result) bool { return r.release.kind() == first.kind() })
		all = all[len(alike):]
		fmt.Fprintf(&page, "| %s | %d | %d | %s | %s |\n", first.kind(), len(alike), alike.count(Result.hasPassed),
			alike.where(Result.isPaged).formatTimes(func(r Result) int { return r.outcome.PagedAt }),
			alike.where(Result.isRolledBack).formatTimes(func(r Result) int { return r.outcome.RolledBackAt }))
	}
	return page.String()
}

// formatTimes only counts healthy releases.
func (rs results) formatTimes(timeOf func(Result) int) string {
	var times []int
	for _, r := range rs.of(otherBad) {
		times = append(times, timeOf(r)-r.beganAt)
	}
	if len(times) == 0 {
		return strconv.Itoa(len(rs))
	}
	slices.Sort(times)
	return fmt.Sprintf("%d (%s, %s)", len(rs), duration(times[len(times)/2]), duration(slices.Max(times)))
}
