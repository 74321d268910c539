package incidents

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/watcher/replay"
)

const (
	columnRoute = "route"
	maxRoutes   = 1000
)

// findRouteColumn returns -1 if there is none. One that has only numbers counts bad events, like a column of any other name.
func findRouteColumn(data []byte) int {
	r, err := readTable("", data, "")
	if err != nil || !slices.Contains(r.columns, columnRoute) {
		return -1
	}
	column, found := slices.Index(r.columns, columnRoute), -1
	_ = r.forEachRow(maxCounts, func(line int, cells []string) { // the caller reports the problems
		if found < 0 {
			if _, _, isCount := r.parseCount(line, columnRoute, cells[column]); !isCount {
				found = column
			}
		}
	})
	return found
}

// parseRoutes reads a file that has a row for each time and route.
func (r *table) parseRoutes(names []string, column int) (measures []replay.RecordedMeasure, _ error) {
	if names = slices.DeleteFunc(names, func(name string) bool { return name == columnRoute }); len(names) == 0 {
		r.addProblem(r.headerLine, `begin the file with "time,route,total,bad"`, "no column counts bad events")
		return nil, r.allProblems()
	}
	counts, byRoute := *r, map[string][]seriesBuilder{}
	counts.columns = slices.Delete(slices.Clone(r.columns), column, column+1)
	err := r.forEachRow(maxCounts/len(names), func(line int, cells []string) {
		route := cells[column]
		if byRoute[route] == nil {
			if len(byRoute) == maxRoutes {
				r.addProblem(line, "replace the IDs in paths, as in /orders/{id}", "there are more than %d routes", maxRoutes)
				return
			}
			byRoute[route] = make([]seriesBuilder, len(names))
		}
		counts.parseCountsLineIntoBuilders(line, slices.Delete(cells, column, column+1), byRoute[route])
	})
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		lines := map[string][]countsCSVLine{}
		for _, route := range slices.Sorted(maps.Keys(byRoute)) {
			lines[route] = byRoute[route][i].sortAndDeduplicateLines(r.problemCollector, name)
		}
		sum := sumRoutes(lines).buildSeries(r.problemCollector, name)
		measures = append(measures, replay.RecordedMeasure{RuleName: name, TimeSeries: sum, Routes: alignRoutes(lines, sum)})
	}
	if found := r.allProblems(); len(found) > 0 {
		return nil, found
	}
	return measures, nil
}

// sumRoutes takes a route without a row for idle. One with an unknown value makes the sum unknown.
func sumRoutes(byRoute map[string][]countsCSVLine) *seriesBuilder {
	sums := map[time.Time]countsCSVLine{}
	for _, route := range slices.Sorted(maps.Keys(byRoute)) {
		for _, l := range byRoute[route] {
			if others, ok := sums[l.startsAt]; ok {
				l.EventCounts, l.hasCounts = l.Plus(others.EventCounts), l.hasCounts && others.hasCounts
			}
			sums[l.startsAt] = l
		}
	}
	return &seriesBuilder{lines: slices.Collect(maps.Values(sums))}
}

// alignRoutes takes the length of each row from the sum, because a rare route's own distances say nothing about it.
func alignRoutes(byRoute map[string][]countsCSVLine, sum replay.CountsSeries) map[string]replay.CountsSeries {
	ends, routes := map[time.Time]time.Time{}, map[string]replay.CountsSeries{}
	for _, row := range sum.Rows {
		ends[row.From] = row.To
	}
	for route, lines := range byRoute {
		s := replay.CountsSeries{UsualRowDuration: sum.UsualRowDuration}
		for _, l := range lines {
			if end, isKnown := ends[l.startsAt]; isKnown {
				s.Rows = append(s.Rows, replay.CountsRow{From: l.startsAt, To: end, EventCounts: l.EventCounts})
			}
		}
		routes[route] = s
	}
	return routes
}
