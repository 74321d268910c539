package incidents_test

import (
	"bytes"
	"errors"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/internal/incidents"
	"github.com/bakewatch/bakewatch/watcher/replay"
)

// expectedSeriesRows have start and length in seconds, total and bad.
type expectedSeriesRows [][4]float64

func TestParseCounts(t *testing.T) {
	for name, test := range map[string]struct {
		text string
		want expectedSeriesRows
	}{
		"Unix seconds":         {"time,total,bad\n60,10,1\n120,20,2\n", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
		"RFC 3339":             {"time,total,bad\n1970-01-01T00:01:00Z,10,1\n1970-01-01T01:02:00+01:00,20,2\n", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
		"fractions of seconds": {"time,total,bad\n60.5,10,1\n120.5,20,2\n", expectedSeriesRows{{60.5, 60, 10, 1}, {120.5, 60, 20, 2}}},
		"spaces, byte order mark and Windows line ends": {"\ufefftime, total , bad\r\n60, 10, 1\r\n120,20,2", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
		"PowerShell":                        {"\ufeff#TYPE Row\r\n\"Time\",\"Total\",\"Bad\"\r\n60,10,1\r\n120,20,2\r\n", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
		"a spreadsheet":                     {"sep=;\nM\xe4rz;;;\nbad;time;total;\n1;60;10,0;\n2;120;20;\n;;;\n", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
		"pandas":                            {",time,total,bad\n0,1970-01-01 00:01:00+00:00,10.0,1\n1,1970-01-01 00:02:00+00:00,20.0,2\n", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
		"tabs and a zone in the header":     {"time (UTC)\ttotal\tbad\r1970-01-01 00:01\t10\t1\r120\t20\t2\r180\t\t1", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
		"remarks":                           {"time,Remarks,total,bad\n60,fine,10,1\n120,,20,2\n", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
		"empty lines":                       {"time,total,bad\n\n60,10,1\n\n120,20,2\n\n", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
		"unsorted":                          {"time,total,bad\n120,20,2\n60,10,1\n", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
		"repeated row":                      {"time,total,bad\n60,10,1\n120,20,2\n60,10,1\n", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
		"empty total":                       {"time,total,bad\n60,10,1\n120,,2\n180,30,3\n", expectedSeriesRows{{60, 60, 10, 1}, {180, 60, 30, 3}}},
		"empty count of bad events":         {"time,total,bad\n60,10,1\n120,20,\n180,30,3\n", expectedSeriesRows{{60, 60, 10, 1}, {180, 60, 30, 3}}},
		"NaN":                               {"time,total,bad\n60,10,1\n120,20,NaN\n180,nan,3\n240,40,4\n", expectedSeriesRows{{60, 60, 10, 1}, {240, 60, 40, 4}}},
		"zero":                              {"time,total,bad\n60,0,0\n120,20,0\n", expectedSeriesRows{{60, 60, 0, 0}, {120, 60, 20, 0}}},
		"missing row":                       {"time,total,bad\n0,1,0\n60,1,0\n120,1,0\n300,1,0\n", expectedSeriesRows{{0, 60, 1, 0}, {60, 60, 1, 0}, {120, 60, 1, 0}, {300, 60, 1, 0}}},
		"rows of slightly different length": {"time,total,bad\n0,1,0\n60,1,0\n121,1,0\n180,1,0\n", expectedSeriesRows{{0, 60, 1, 0}, {60, 61, 1, 0}, {121, 59, 1, 0}, {180, 60, 1, 0}}},
		"fractional counts":                 {"time,total,bad\n60,10.02,1.0001\n120,19.98,1.9\n", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
		"exponents":                         {"time,total,bad\n60,1e3,1E1\n120,2e3,0\n", expectedSeriesRows{{60, 60, 1000, 10}, {120, 60, 2000, 0}}},
		"only gaps":                         {"time,total,bad\n60,,\n120,,\n", expectedSeriesRows{}},
		"quoted":                            {"\"time\",\"total\",\"bad\"\n\"60\",\"10\",\"1\"\n120,20,2\n", expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}}},
	} {
		t.Run(name, func(t *testing.T) {
			measures, err := incidents.ParseCountsCSV("x.csv", strings.NewReader(test.text))
			if err != nil {
				t.Fatal(err)
			}
			if len(measures) != 1 || measures[0].RuleName != "bad" {
				t.Fatalf("%+v", measures)
			}
			expectSeriesRows(t, measures[0].TimeSeries, test.want)
		})
	}
}

func expectSeriesRows(t *testing.T, got replay.CountsSeries, want expectedSeriesRows) {
	t.Helper()
	if len(got.Rows) != len(want) {
		t.Fatalf("%d rows, want %d: %+v", len(got.Rows), len(want), got.Rows)
	}
	for i, row := range got.Rows {
		is := [4]float64{float64(row.From.UnixMilli()) / 1000, row.To.Sub(row.From).Seconds(), row.Total, row.Bad}
		if is != want[i] {
			t.Errorf("row %d: %v, want %v", i, is, want[i])
		}
	}
}

func TestParseSeveralMeasures(t *testing.T) {
	measures, err := incidents.ParseCountsCSV("x.csv", strings.NewReader("time,total,errors,slow\n60,10,1,\n120,20,2,3\n"))
	if err != nil || len(measures) != 2 || measures[1].RuleName != "slow" {
		t.Fatal(measures, err)
	}
	expectSeriesRows(t, measures[0].TimeSeries, expectedSeriesRows{{60, 60, 10, 1}, {120, 60, 20, 2}})
	expectSeriesRows(t, measures[1].TimeSeries, expectedSeriesRows{{120, 60, 20, 3}})
}

func TestParseCountsErrors(t *testing.T) {
	for name, test := range map[string]struct{ text, want string }{
		"empty file":               {"", `x.csv: the file is empty; begin the file with "time,total,bad"`},
		"no header":                {"60,10,1\n", `x.csv:1: unexpected header "60,10,1"; begin the file with "time,total,bad"`},
		"no bad events":            {"time,total\n60,10\n", `x.csv:1: unexpected header "time,total"; begin the file with "time,total,bad"`},
		"repeated column":          {"time,total,bad,bad\n", `x.csv:1: two columns are called "bad"; remove one of them`},
		"unnamed column":           {"time,total,,bad\n", `x.csv:1: invalid column name ""; use lower-case letters, digits, - and _`},
		"thousands or decimals":    {"title\ntime;total;bad\n60;1.000;1\n", `x.csv:3: total: "1.000" can have thousands or decimals; write whole numbers without separators`},
		"data above the header":    {"60,10,1\ntime,total,bad\n", `x.csv:1: unexpected header "60,10,1"; begin the file with "time,total,bad"`},
		"endless row":              {"time,total,bad\n" + strings.Repeat("\"\n\",", 20_000), `x.csv:2: the row is longer than 64 KiB; close quoted values`},
		"no rows":                  {"time,total,bad\n", `x.csv: 0 rows; at least two rows are needed to tell how long one lasts`},
		"one row":                  {"time,total,bad\n60,1,0\n", `x.csv: 1 rows; at least two rows are needed to tell how long one lasts`},
		"missing value":            {"time,total,bad\n60,1\n", "x.csv:2: 2 values for 3 columns; leave unknown values empty, but keep their commas"},
		"missing time":             {"time,total,bad\n,1,0\n", "x.csv:2: time: missing; write Unix seconds or 2026-01-02T15:04:05Z"},
		"time without a zone":      {"time,total,bad\n2026-01-02T15:04:05,1,0\n", `x.csv:2: time: "2026-01-02T15:04:05" has no time zone (a CSV header can give it, as in "time (UTC)"); write Unix seconds or 2026-01-02T15:04:05Z`},
		"milliseconds":             {"time,total,bad\n1767366245000,1,0\n", `x.csv:2: time: "1767366245000" is in milliseconds, not seconds; write Unix seconds or 2026-01-02T15:04:05Z`},
		"time NaN":                 {"time,total,bad\nNaN,1,0\n", `x.csv:2: time: "NaN" isn't a time; write Unix seconds or 2026-01-02T15:04:05Z`},
		"word as count":            {"time,total,bad\n60,many,0\n", `x.csv:2: total: "many" isn't a number; leave unknown values empty`},
		"infinite count":           {"time,total,bad\n60,+Inf,0\n", `x.csv:2: total: +Inf is too large; leave unknown values empty`},
		"negative count":           {"time,total,bad\n60,5,-1\n", `x.csv:2: bad: -1 is negative; write the count of this row`},
		"more bad events than all": {"time,total,bad\n60,5,6\n", `x.csv:2: bad is 6, but total is 5; total must include the bad events`},
		"contradicting rows":       {"time,total,bad\n60,5,1\n120,5,1\n60,5,2\n", `x.csv:4: bad: line 2 has another value for the same time; keep one of them`},
		"contradicting gap":        {"time,total,bad\n60,,\n120,5,1\n60,5,2\n", `x.csv:4: bad: line 2 has another value for the same time; keep one of them`},
		"open quote":               {"time,total,bad\n60,\"5,1\n", "x.csv:2: invalid CSV: extraneous or missing \" in quoted-field; close quoted values"},
		"several problems":         {"time,total,bad\nx,1,0\n60,y,z\n", "x.csv:2: time: \"x\" isn't a time; write Unix seconds or 2026-01-02T15:04:05Z\nx.csv:3: total: \"y\" isn't a number; leave unknown values empty\nx.csv:3: bad: \"z\" isn't a number; leave unknown values empty"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := incidents.ParseCountsCSV("x.csv", strings.NewReader(test.text))
			if _, ok := errors.AsType[incidents.Problems](err); !ok || err.Error() != test.want {
				t.Errorf("%v\nwant %s", err, test.want)
			}
		})
	}
}

func TestOnlyTheFirstProblemsAreListed(t *testing.T) {
	_, err := incidents.ParseCountsCSV("x.csv", strings.NewReader("time,total,bad\n"+strings.Repeat("x,1,0\n", 50)))
	if lines := strings.Split(err.Error(), "\n"); len(lines) != 21 || lines[20] != "x.csv: and 30 more" {
		t.Errorf("%v", err)
	}
}

func FuzzReadCounts(f *testing.F) {
	for _, text := range []string{
		"time,total,bad\n60,10,1\n120,20,2\n",
		"time,total,bad,slow\n2026-01-02T15:04:05Z,10,,1\n2026-01-02T15:05:05Z,NaN,2,\n",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		measures, err := incidents.ParseCountsCSV("x.csv", bytes.NewReader(text))
		if err != nil {
			if !strings.HasPrefix(err.Error(), "x.csv") {
				t.Errorf("the error doesn't name the file: %v", err)
			}
			return
		}
		for _, m := range measures {
			var last time.Time
			for i, row := range m.TimeSeries.Rows {
				sane := row.Bad >= 0 && row.Bad <= row.Total && row.Total == math.Trunc(row.Total) && row.Bad == math.Trunc(row.Bad)
				if !sane || !row.To.After(row.From) || i > 0 && row.From.Before(last) {
					t.Fatalf("row %d: %+v after %s", i, row, last)
				}
				last = row.To
			}
		}
	})
}

func FuzzLabels(f *testing.F) {
	f.Add([]byte("time,bad,until\n60,true,120\n70,no,\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		folder := t.TempDir()
		for name, content := range map[string][]byte{"a.csv": []byte("time,total,bad\n60,10,1\n120,20,2\n"), "incidents.csv": text} {
			if err := os.WriteFile(folder+"/"+name, content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		recordings, err := incidents.LoadRecordingsWithDeployments(folder)
		if err != nil {
			return
		}
		for _, r := range recordings {
			from, to := r.TimeRange()
			for _, d := range r.KnownDeployments {
				if d.DeployedAt.Before(from) || !d.DeployedAt.Before(to) {
					t.Fatalf("%+v is outside of the recording", d)
				}
			}
			if len(r.UnhealthyPeriods) != len(r.BadDeployments()) {
				t.Fatalf("%d stretches, %d bad deployments", len(r.UnhealthyPeriods), len(r.BadDeployments()))
			}
		}
	})
}
