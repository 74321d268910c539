package worlds

import (
	"regexp"
	"strings"
	"testing"
)

func TestClearCasesMeetTheirTargets(t *testing.T) {
	c := Config{Seed: 1, HealthyDeploymentsPerScenario: 20, WorkerCount: 2, CellPattern: regexp.MustCompile(`^(steady|idle periods|100% fail|fails 30 s of 2 min), 10/s`)}
	r := c.Run()
	if len(r.results) != 8 {
		t.Fatalf("%d cells, want 8", len(r.results))
	}
	for _, result := range r.results {
		if result.missesTarget() {
			t.Errorf("%s: %s%s", result.Scenario, result.healthyRow(), result.badRow())
		}
	}
}

func TestRowsThatMissTheirTargetComeFirst(t *testing.T) {
	met, missed := newCell(World{Name: "met", goal: coldTarget}, 10, false), newCell(World{Name: "missed", goal: coldTarget}, 10, false)
	r := Report{results: []cellResult{{Scenario: met, deploymentCount: 300}, {Scenario: missed, deploymentCount: 300, secondsToQuestion: make([]int, 30)}}}
	first, second := r.MissedTargetsMarkdown(), r.OtherCellsMarkdown()
	if !strings.Contains(first, "| missed | 10") || strings.Contains(first, "| met | 10") || !strings.Contains(second, "| met | 10") {
		t.Errorf("%s%s", first, second)
	}
}
