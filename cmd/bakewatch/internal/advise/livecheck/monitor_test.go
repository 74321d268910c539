package livecheck

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
)

// monitorFixture is all that is around a Monitor.
type monitorFixture struct {
	t              *testing.T
	now            time.Time
	plans          []rules.Plan
	findingsByPlan map[string][]Finding
	stored         map[string][]byte
	monitor        *Monitor
	isChatDown     bool
	checks         int
	digests        []string
}

func (f *monitorFixture) LoadRecords(context.Context) (map[string][]byte, error) {
	return maps.Clone(f.stored), nil
}

func (f *monitorFixture) SaveRecord(_ context.Context, key string, value []byte) error {
	if f.stored[key] = value; value == nil {
		delete(f.stored, key)
	}
	return nil
}

// newMonitorFixture has plans named "OWNER/NAME".
func newMonitorFixture(t *testing.T, files ...string) *monitorFixture {
	t.Helper()
	f := &monitorFixture{t: t, now: testNow, findingsByPlan: map[string][]Finding{}, stored: map[string][]byte{}}
	for _, file := range files {
		owner, _, _ := strings.Cut(file, "/")
		f.plans = append(f.plans, rules.Plan{File: file, Owner: owner, Hash: "1"})
	}
	f.restart()
	return f
}

func (f *monitorFixture) restart() {
	f.monitor = &Monitor{
		Store: f, Now: func() time.Time { return f.now }, OnFinding: func(rules.Plan, Finding) {},
		CheckPlan:     func(_ context.Context, p rules.Plan) []Finding { f.checks++; return f.findingsByPlan[p.File] },
		FormatFinding: func(p rules.Plan, found Finding) string { return p.File + ":" + found.CheckName },
		SendDigest: func(_ context.Context, _ string, m actions.Message, _ []rules.Plan) error {
			if f.isChatDown {
				return errors.New("down")
			}
			f.digests = append(f.digests, strings.Join(m.Lines[:len(m.Lines)-1], " "))
			return nil
		},
	}
}

func (f *monitorFixture) setFindings(file string, level Level, checkNames ...string) {
	f.findingsByPlan[file] = nil
	for _, name := range checkNames {
		f.findingsByPlan[file] = append(f.findingsByPlan[file], Finding{Level: level, CheckName: name, Message: f.now.String()})
	}
}

// runAndExpectDigests keeps the daemon's pace.
func (f *monitorFixture) runAndExpectDigests(span time.Duration, want ...string) {
	f.t.Helper()
	f.digests, f.checks = nil, 0
	for end := f.now.Add(span); f.now.Before(end); f.now = f.now.Add(time.Second) {
		if hadWork, err := f.monitor.Step(f.t.Context(), f.plans); !hadWork || err != nil {
			f.now = f.now.Add(time.Minute)
		}
	}
	if !slices.Equal(f.digests, want) {
		f.t.Errorf("got the digests %q, want %q", f.digests, want)
	}
}

func TestEachOwnerGetsOneDigestADayWithWhatIsNew(t *testing.T) {
	f := newMonitorFixture(t, "a/1", "a/2", "b/1", "c/1")
	f.setFindings("a/1", LevelError, "x")
	f.setFindings("a/2", LevelWarning, "y")
	f.setFindings("b/1", LevelError, "x")
	f.setFindings("c/1", LevelNote, "fine")
	f.runAndExpectDigests(time.Hour, "a/1:x a/2:y", "b/1:x")

	f.setFindings("a/1", LevelError, "x", "z")
	f.plans[0].Hash = "2"
	f.runAndExpectDigests(22 * time.Hour)
	f.runAndExpectDigests(2*time.Hour, "a/1:z")
	f.runAndExpectDigests(3 * day)

	f.setFindings("b/1", LevelError)
	f.runAndExpectDigests(day)
	f.setFindings("b/1", LevelError, "x")
	f.runAndExpectDigests(day+time.Hour, "b/1:x")
}

func TestRestartRepeatsNeitherChecksNorDigests(t *testing.T) {
	f := newMonitorFixture(t, "a/1", "a/2")
	f.setFindings("a/1", LevelError, "x")
	f.runAndExpectDigests(2 * time.Minute)
	f.restart()
	f.runAndExpectDigests(time.Hour, "a/1:x")
	f.restart()
	f.plans[1].Hash = "2"
	if f.runAndExpectDigests(time.Hour); f.checks != 1 {
		t.Errorf("%d checks, but only one plan has changed", f.checks)
	}
	f.restart()
	if f.runAndExpectDigests(2 * day); f.checks != 4 {
		t.Errorf("%d checks of two plans in two days", f.checks)
	}
}

func TestMistakeThatIsFixedBeforeTheDigestIsNotSent(t *testing.T) {
	f := newMonitorFixture(t, "a/1")
	f.setFindings("a/1", LevelError, "x")
	f.runAndExpectDigests(2 * time.Minute)
	f.setFindings("a/1", LevelError)
	f.runAndExpectDigests(2 * day)
}

func TestOutagesNeitherLoseNorRepeatDigests(t *testing.T) {
	f := newMonitorFixture(t, "a/1")
	f.setFindings("a/1", LevelUnknown, "prometheus")
	f.runAndExpectDigests(time.Hour)
	f.setFindings("a/1", LevelError, "x")
	f.isChatDown = true
	f.runAndExpectDigests(time.Hour)
	f.isChatDown = false
	f.runAndExpectDigests(time.Hour, "a/1:x")
	f.setFindings("a/1", LevelUnknown, "prometheus")
	f.runAndExpectDigests(2 * day)
	f.setFindings("a/1", LevelError, "x")
	f.runAndExpectDigests(2 * day)
}

func TestDigestWaitsForMissingAnswersButNotForever(t *testing.T) {
	f := newMonitorFixture(t, "a/1", "a/2", "b/1", "b/2")
	for _, owner := range []string{"a", "b"} {
		f.setFindings(owner+"/1", LevelError, "x")
		f.setFindings(owner+"/2", LevelUnknown, "prometheus")
	}
	f.runAndExpectDigests(20 * time.Minute)
	f.setFindings("a/2", LevelError, "y")
	f.runAndExpectDigests(3*time.Hour, "a/1:x a/2:y", "b/1:x")
}

func TestManyPlansMakeOneShortDigestAndLeaveNoRecords(t *testing.T) {
	var files []string
	for i := range 400 { // they take longer than confirmationDelay
		files = append(files, fmt.Sprint("a/", i))
	}
	f := newMonitorFixture(t, files...)
	for _, file := range files {
		f.setFindings(file, LevelError, "x")
	}
	f.runAndExpectDigests(20*time.Minute, strings.Join(files[:maxDigestLines], ":x ")+":x And 380 more.")
	f.plans = nil
	if f.runAndExpectDigests(2 * day); len(f.stored) > 0 {
		t.Errorf("%d records are left", len(f.stored))
	}
}

func TestOnlyAnErrorInThePlanAsItIsNowCountsAgainstIt(t *testing.T) {
	f := newMonitorFixture(t, "a/broken", "a/warned", "a/changed")
	f.findingsByPlan = map[string][]Finding{"a/broken": {{Level: LevelError}}, "a/warned": {{Level: LevelWarning}}, "a/changed": {{Level: LevelError}}}
	for range f.plans {
		if _, err := f.monitor.Step(t.Context(), f.plans); err != nil {
			t.Fatal(err)
		}
	}
	f.plans[2].Hash = "2"
	for _, plan := range f.plans {
		if got := HasFoundError(f.stored, plan); got != (plan.File == "a/broken") {
			t.Errorf("%s: %t", plan.File, got)
		}
	}
}
