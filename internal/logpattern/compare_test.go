package logpattern

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var deployedAt = time.Date(2026, 3, 2, 2, 0, 0, 0, time.UTC)

// newSample spreads n lines over the time between the deployment and an offset from it.
func newSample(text string, n int, offset time.Duration) *Sample {
	s := &Sample{}
	for i := range n {
		s.Add(Line{At: deployedAt.Add(offset - offset*time.Duration(i)/time.Duration(n)), Text: text})
	}
	return s
}

func cut(s *Sample) *Sample {
	s.IsCut = true
	return s
}

func TestAnErrorIsOnlyNewIfAllOfThePastLacksIt(t *testing.T) {
	const line, pattern, other = "ERROR no stock for article 7", "no stock for article <*>", "ERROR timeout"
	named := func(claim string) string { return claim + ", 412 times in the sample: `" + pattern + "`" }
	for name, c := range map[string]struct {
		past, searched, others *Sample
		want                   string
	}{
		"the past has other errors":      {past: newSample(other, 9, -time.Hour), want: named("New since 2.4.0")},
		"the past has no errors":         {past: newSample("INFO ready", 1, -time.Hour), want: named("New since 2.4.0")},
		"the past is unknown":            {past: &Sample{}, want: named("Logged by 2.4.0 (no earlier logs to compare with)")},
		"only its newest lines are read": {past: cut(newSample(other, 9, -8*time.Minute)), want: named("Not seen in the 8m before 2.4.0")},
		"a search finds nothing":         {past: cut(newSample(other, 9, -time.Minute)), searched: &Sample{}, want: named("New since 2.4.0")},
		"a search finds it":              {past: cut(newSample(other, 9, -time.Minute)), searched: newSample(line, 2, -time.Hour), want: named("Far more frequent since 2.4.0")},
		"it was as frequent":             {past: cut(newSample(line, 400, -2*time.Minute)), want: "No error in the logs of 2.4.0 is new or far more frequent."},
		"the old version has it now":     {past: newSample(other, 9, -time.Hour), others: newSample(line, 300, time.Minute), want: named("Logged by 2.4.0 and by other versions too")},
	} {
		comparison := Comparison{
			DeployedAt: deployedAt, Now: deployedAt.Add(time.Minute), Version: newSample(line, 412, time.Minute),
			Past: c.past, Others: &Sample{}, Searched: map[string]*Sample{pattern: c.searched},
		}
		if c.others != nil {
			comparison.Others = c.others
		}
		f := comparison.Compare()
		f.Version = "2.4.0"
		if got := f.Sentences(); !slices.Equal(got, []string{c.want}) {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestManyKindsOfErrorsAreBounded(t *testing.T) {
	version := &Sample{}
	for i := range 2 * maxPatterns {
		word := fmt.Sprintf("q%c%c", 'a'+i/26, 'a'+i%26)
		version.Add(Line{Text: "ERROR " + word + " " + word})
	}
	c := Comparison{Version: version, Others: &Sample{}, Past: cut(newSample("INFO ready", 1, -time.Hour))}
	if f := c.Compare(); !f.IsCut || f.ErrorCount != maxPatterns || len(f.Errors) != maxNamed || len(c.ListToSearch()) != maxSearches {
		t.Errorf("got %+v", f)
	}
}

func TestACrashIsNamedByItsLastErrorAndKeepsItsLinesApart(t *testing.T) {
	f := Finding{Crashes: []Crash{NewCrash("shop-1", "shop", []string{"INFO ready", "panic: no card for ana@example.com", "", "main.main()"})}}
	if got := strings.Join(f.Sentences(), ""); got != "Before shop-1 crashed, it logged: `panic: no card for <*>`" {
		t.Error(got)
	}
	if masked := f.WithoutWholeLines(); masked.HasWholeLines() || !f.HasWholeLines() {
		t.Errorf("got %+v from %+v", masked, f)
	}
}
