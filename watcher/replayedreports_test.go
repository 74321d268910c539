package watcher_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// evidenceLane takes reports and deployments a minute apart.
type evidenceLane struct {
	watcher.Lane
	plan *rules.Plan
	now  time.Time
}

var firstReportAt = time.Date(2026, 5, 1, 9, 0, 0, 0, time.UTC)

func newEvidenceLane() *evidenceLane {
	return &evidenceLane{Lane: watcher.Lane{ID: rules.LaneID{Service: "checkout", Environment: "production"}}, plan: watchertest.NewPlan(), now: firstReportAt}
}

func (l *evidenceLane) applyInput(in watcher.LaneInput) {
	l.now = l.now.Add(time.Minute)
	in.Now = l.now
	settle(&l.Lane, in, func(e watcher.Entry) watcher.Lane {
		e.Seq = l.LastEntrySeq + 1
		return l.WithEntryApplied(e)
	})
}

func (l *evidenceLane) sendReport(version string, r rules.TestResult) error {
	d := rules.Deployment{Service: "checkout", Environment: "production", Evidence: []rules.TestResult{r}}
	d.Version, d.Commit, _ = strings.Cut(version, " ")
	in := watcher.CandidateInput{Version: d.Version, Plan: *l.plan, Preparation: &watcher.Preparation{Deployment: d}}
	err := l.CheckCandidateInput(in, l.now)
	l.applyInput(watcher.LaneInput{Candidate: &in})
	return err
}

func (l *evidenceLane) deployWith(version string, evidence ...rules.TestResult) {
	d := rules.Deployment{EventID: version, Service: "checkout", Environment: "production", Version: version, Step: rules.DeploymentFinished, Evidence: evidence}
	l.applyInput(watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: l.plan}})
}

func newScanResult(digest string, hasPassed bool) rules.TestResult {
	return rules.TestResult{Kind: rules.TestSecurity, Digest: strings.Repeat(digest, 64), HasPassed: hasPassed}
}

func TestOldPassIsRefused(t *testing.T) {
	pass, failure := newScanResult("a", true), newScanResult("b", false)
	renamed, repeatable, earlier, later, future := pass, pass, pass, failure, failure
	renamed.Name, repeatable.IsRepeatable = "other", true
	earlier.TestedAt, later.TestedAt, future.TestedAt = firstReportAt.Add(-time.Hour), firstReportAt, firstReportAt.AddDate(1, 0, 0)
	afterFuture := pass
	afterFuture.TestedAt = firstReportAt.Add(time.Hour)
	for name, c := range map[string]struct {
		before  []rules.TestResult // for version 2, commit x
		version string
		result  rules.TestResult
		want    string
	}{
		"a retry":                          {[]rules.TestResult{pass}, "2", pass, ""},
		"a new pass":                       {[]rules.TestResult{pass, failure}, "2", newScanResult("c", true), ""},
		"after a failure":                  {[]rules.TestResult{pass, failure}, "2", pass, "was sent before"},
		"under another name":               {[]rules.TestResult{pass, failure}, "2", renamed, "was sent before"},
		"never sent, but older":            {[]rules.TestResult{later}, "2", earlier, "older than"},
		"after a tool's clock was ahead":   {[]rules.TestResult{future}, "2", afterFuture, ""},
		"for another version":              {[]rules.TestResult{pass}, "3", pass, "already evidence for 2"},
		"for another commit":               {[]rules.TestResult{pass}, "2 y", pass, "another commit"},
		"a failure for another version":    {[]rules.TestResult{failure}, "3", failure, ""},
		"repeatable, for another version":  {[]rules.TestResult{repeatable}, "3", repeatable, ""},
		"repeatable, after a failure":      {[]rules.TestResult{repeatable, failure}, "2", repeatable, "was sent before"},
		"repeatable, for a mending commit": {[]rules.TestResult{repeatable, failure}, "2 y", repeatable, ""},
	} {
		l := newEvidenceLane()
		for _, r := range c.before {
			_ = l.sendReport("2 x", r)
		}
		for range 2 { // a sender may retry
			if err := l.sendReport(c.version, c.result); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestReportOfADeployedVersionIsRemembered(t *testing.T) {
	l, pass := newEvidenceLane(), newScanResult("a", true)
	l.deployWith("1", pass)
	l.deployWith("2")
	if l.deployWith("3", pass); l.OpenWatch.Deployment.Version != "3" || l.OpenWatch.Candidate != nil {
		t.Errorf("%+v", l.OpenWatch.Candidate)
	}
}

func TestWatchGetsTheLoadTestOfItsVersion(t *testing.T) {
	l := newEvidenceLane()
	l.plan.Rules[0].ControlGroups = []rules.ControlGroupKind{rules.ControlLoadTest}
	loadTest := func(name string, requests float64, hasPassed bool) rules.TestResult {
		return rules.TestResult{Kind: rules.TestPerformance, Name: name, HasPassed: hasPassed, LoadTest: &rules.LoadTestSummary{RequestCount: requests}}
	}
	_ = l.sendReport("1", loadTest("soak", 5000, true))
	l.deployWith("1", loadTest("smoke", 200, true), loadTest("stress", 9000, false))
	if s := l.OpenWatch.Plan.Rules[0].LoadTestSummary; s == nil || s.RequestCount != 5000 || !s.IsReported {
		t.Errorf("%+v", s)
	}
	if l.deployWith("2"); l.OpenWatch.Plan.Rules[0].LoadTestSummary != nil {
		t.Error("the next version has it too")
	}
}
