package incidents

import (
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/watcher/replay"
)

// The columns of every file with counts.
const (
	columnTime  = "time"
	columnTotal = "total"
)

const countsHeaderHint = `begin the file with "time,total,bad"`

// ParseCountsCSV reads a recording from CSV. The header is `time,total,NAME…`. Each row has the start of its
// period, the number of all events, and for each NAME the number of bad ones. Empty values and NaN are
// gaps. Rows can be in any order. The column duration_sum has the seconds that all events took together.
// With a column route, each route has its own rows.
//
// Errors are Problems with this file name, or those of the reader.
func ParseCountsCSV(file string, from io.Reader) ([]replay.RecordedMeasure, error) {
	data, err := userfile.ReadAll(file, from, maxCSVFileBytes)
	if err != nil {
		return nil, err
	}
	return parseCounts(file, data)
}

func parseCounts(file string, data []byte) ([]replay.RecordedMeasure, error) {
	r, err := readTable(file, data, countsHeaderHint)
	if err != nil {
		return nil, err
	}
	names := r.parseCountsHeader()
	if len(r.collectedProblems) > 0 {
		return nil, r.allProblems()
	}
	if column := findRouteColumn(data); column >= 0 {
		return r.parseRoutes(names, column)
	}
	tables := make([]seriesBuilder, len(names))
	err = r.forEachRow(maxCounts/len(names), func(line int, cells []string) {
		r.parseCountsLineIntoBuilders(line, cells, tables)
	})
	if err != nil {
		return nil, err
	}
	var measures []replay.RecordedMeasure
	for i, name := range names {
		measures = append(measures, replay.RecordedMeasure{RuleName: name, TimeSeries: tables[i].buildSeries(r.problemCollector, name)})
	}
	if found := r.allProblems(); len(found) > 0 {
		return nil, found
	}
	return measures, nil
}

var badEventsColumnNamePattern = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,62}$`)

// parseCountsHeader returns the names of the columns with bad events.
func (r *table) parseCountsHeader() (names []string) {
	if len(r.columns) < 3 || !slices.Contains(r.columns, columnTime) || !slices.Contains(r.columns, columnTotal) {
		r.addProblem(r.headerLine, countsHeaderHint, "unexpected header %.60q", strings.Join(r.columns, ","))
		return nil
	}
	for i, n := range r.columns {
		switch {
		case !badEventsColumnNamePattern.MatchString(n):
			r.addProblem(r.headerLine, "use lower-case letters, digits, - and _", "invalid column name %q", n)
		case slices.Contains(r.columns[:i], n):
			r.addProblem(r.headerLine, "remove one of them", "two columns are called %q", n)
		case n != columnTime && n != columnTotal:
			names = append(names, n)
		}
	}
	return names
}

// parseCountsLineIntoBuilders adds a line to the tables, one for each column with bad events.
func (r *table) parseCountsLineIntoBuilders(line int, cells []string, tables []seriesBuilder) {
	at, err := ParseUnixOrRFC3339Time(cells[slices.Index(r.columns, columnTime)])
	if err != nil {
		r.addProblem(line, "write Unix seconds or 2026-01-02T15:04:05Z", "time: %v", err)
		return
	}
	total, known, ok := r.parseCount(line, columnTotal, cells[slices.Index(r.columns, columnTotal)])
	for i, name := range r.columns {
		if name == columnTime || name == columnTotal {
			continue
		}
		bad, counted, good := r.parseCount(line, name, cells[i])
		switch {
		case !ok || !good:
		case counted && known && bad > total && name != replay.DurationsName:
			r.addProblem(line, "total must include the bad events", "%s is %v, but total is %v", name, bad, total)
		default:
			tables[0].addLine(line, at, replay.EventCounts{Total: total, Bad: bad}, known && counted)
		}
		tables = tables[1:]
	}
}

// maxEventCount is below 2^53, so that a float64 counts exactly.
const maxEventCount = 1e15

var (
	gapWords       = []string{"", "NA", "N/A", "#N/A", "<NA>", "NULL", "NONE"}
	groupedPattern = regexp.MustCompile(`^[1-9]\d{0,2}[.,]\d{3}$`)
)

// parseCount reads one count. For a gap, known is false. For an invalid count, ok is false. Fractions, which
// Prometheus' increase() returns, are rounded.
func (r *table) parseCount(line int, column, cell string) (value float64, known, ok bool) {
	if slices.Contains(gapWords, strings.ToUpper(cell)) {
		return 0, false, true
	}
	value, err := strconv.ParseFloat(strings.Replace(cell, ",", ".", 1), 64)
	switch {
	case (r.reader.Comma != ',' || strings.Contains(cell, ",")) && groupedPattern.MatchString(cell):
		r.addProblem(line, "write whole numbers without separators", "%s: %q can have thousands or decimals", column, cell)
	case math.IsNaN(value) && err == nil:
		return 0, false, true
	case err != nil:
		r.addProblem(line, "leave unknown values empty", "%s: %q isn't a number", column, cell)
	case value < 0:
		r.addProblem(line, "write the count of this row", "%s: %v is negative", column, value)
	case value > maxEventCount:
		r.addProblem(line, "leave unknown values empty", "%s: %v is too large", column, value)
	case column == replay.DurationsName:
		return value, true, true
	default:
		return math.Round(value), true, true
	}
	return 0, false, false
}
