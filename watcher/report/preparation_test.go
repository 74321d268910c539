package report

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func (s *story) prepare(version string, change func(*watcher.Preparation)) *story {
	p := watcher.Preparation{Deployment: rules.Deployment{Service: "checkout", Environment: "production", Version: version}, SenderName: "ci"}
	change(&p)
	return s.after(1, watcher.LaneInput{Candidate: &watcher.CandidateInput{Version: version, Plan: *s.plan, Preparation: &p}})
}

func withResult(hasPassed bool, summary string) func(*watcher.Preparation) {
	return func(p *watcher.Preparation) {
		p.Deployment.Evidence = []rules.TestResult{{Kind: rules.TestFunctional, HasPassed: hasPassed, Summary: summary}}
	}
}

func TestRecordShowsHowTheReleaseWasPrepared(t *testing.T) {
	s := newStory().prepare("2", withResult(false, "first try")).prepare("3", withResult(true, "other version")).prepare("2", withResult(true, "<b>"))
	s.prepare("2", func(p *watcher.Preparation) {
		p.Deployment.Goal, p.Deployment.Risks = "Pay faster", []string{"New provider"}
		p.Answer = &rules.Readiness{Conditions: []rules.ConditionResult{{Condition: rules.ConditionNoFreeze, State: rules.ConditionNotMet, Blocks: true, Text: "It is frozen."}}}
	})
	s.deploy("2", func(d *rules.Deployment) { d.EventID, d.ReleaseOwner = "it", "ana" }).prepare("2", withResult(false, "late")).pass()
	rest := s.FindRelease("it").Markdown(time.UTC)
	if strings.Contains(rest, "other version") {
		t.Errorf("another version's evidence is in\n%s", rest)
	}
	for _, want := range []string{
		"Goal: Pay faster", "Owner: ana", "New provider", `functional passed: \<b\>. Reported by ci.`, "functional failed: late",
		"Blocked: freeze: It is frozen.", "## Before the release", "test failed", "test passed", "let 2 pass",
	} {
		_, after, isFound := strings.Cut(rest, want)
		if !isFound {
			t.Fatalf("%q is missing from\n%s", want, rest)
		}
		rest = after
	}
}

func TestPreparationsCountTowardsTheMemoryLimit(t *testing.T) {
	s := newStory()
	for i := range 2 * maxStepsPerLane {
		s.prepare("2", withResult(true, fmt.Sprint(i, strings.Repeat("x", 10_000))))
	}
	if r := s.deploy("2").lanes[s.lane.ID].NewestRelease(); s.bytes < 10_000 || len(r.Preparation.Steps) != maxStepsPerLane {
		t.Errorf("%d bytes, %d steps", s.bytes, len(r.Preparation.Steps))
	}
}
