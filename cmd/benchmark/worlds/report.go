package worlds

import (
	"fmt"
	"strings"
)

// Report holds the results of all cells.
type Report struct {
	config  Config
	results []cellResult
}

const healthyTableHead = `Healthy versions that are *blamed* lead to a question or a rollback. The range is the 95%% confidence interval. A target is missed if the whole interval is
above it. Each row has %d deployments, or twice as many if the target is 1.

| condition | requests/s | control | blamed of 1,000 | rolled back of 1,000 | target |
|---|---|---|---|---|---|
`

const badTableHead = `
For bad versions, times are medians, from when the version begins to fail. *Passed* versions were called healthy. Each row has %d deployments.

| condition | requests/s | control | found | passed | question after | rollback after | target |
|---|---|---|---|---|---|---|---|
`

// MissedTargetsMarkdown returns the tables of the cells that miss their target.
func (r Report) MissedTargetsMarkdown() string { return r.formatTables(true) }

// OtherCellsMarkdown returns the tables of the cells that meet their target or have none.
func (r Report) OtherCellsMarkdown() string { return r.formatTables(false) }

func (r Report) formatTables(missesTarget bool) string {
	healthy := fmt.Sprintf(healthyTableHead, r.config.HealthyDeploymentsPerScenario)
	bad := fmt.Sprintf(badTableHead, r.config.badDeploymentsPerScenario())
	for _, result := range r.results {
		switch {
		case result.missesTarget() != missesTarget:
		case result.fault == nil:
			healthy += result.healthyRow()
		default:
			bad += result.badRow()
		}
	}
	return healthy + bad + "\n"
}

func (r cellResult) healthyRow() string {
	rate, low, high := r.blamedPerThousand()
	rolledBack := 1000 * float64(len(r.secondsToRollback)) / float64(r.deploymentCount)
	return fmt.Sprintf("| %s | %.1f (%.1f–%.1f) | %.1f | ≤ %g |\n", r.firstColumns(), rate, low, high, rolledBack, r.maxBlamedPerThousand())
}

func (r cellResult) badRow() string {
	percent := func(count int) float64 { return 100 * float64(count) / float64(r.deploymentCount) }
	return fmt.Sprintf("| %s | %.3g%% | %.3g%% | %s | %s | %s |\n", r.firstColumns(), percent(len(r.secondsToQuestion)), percent(r.calledHealthy),
		r.formatMedian(r.secondsToQuestion), r.formatMedian(r.secondsToRollback), r.goal)
}

func (r cellResult) firstColumns() string {
	control := "none"
	if r.hasOldVersion {
		control = "old version"
	}
	return fmt.Sprintf("%s | %g | %s", r.Name, r.requestsPerSecond, control)
}

func (r cellResult) formatMedian(seconds []int) string {
	if median, ok := r.medianOverAllDeployments(seconds); ok {
		return fmt.Sprintf("%ds", median)
	}
	return "–"
}

// String returns the target for a bad version.
func (t goal) String() string {
	var parts []string
	if t.findsAll {
		parts = append(parts, "all")
	}
	if t.secondsToQuestion > 0 {
		parts = append(parts, fmt.Sprintf("question ≤ %ds", t.secondsToQuestion))
	}
	if t.secondsToRollback > 0 {
		parts = append(parts, fmt.Sprintf("rollback ≤ %ds", t.secondsToRollback))
	}
	return strings.Join(parts, ", ")
}
