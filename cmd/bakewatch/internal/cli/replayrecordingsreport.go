package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/replay"
)

func (p *Program) printReplayResults(results []replay.DeploymentResult) error {
	tally := replay.TallyResultsOfBakewatch(results)
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(newReplayJSONReport(results, tally))
	}
	var rows []tableRow
	for _, r := range results {
		if r.Deployment.IsBad || r.IsDetected() {
			rows = append(rows, newReplayedDeploymentTableRow(r))
		}
	}
	out := p.newTerminalPrinter()
	if len(rows) > 0 {
		out.printTable("", []string{"RECORDING", "DEPLOYMENT", "WAS", "RESULT", "AFTER", "REASON"}, rows)
	}
	out.printLine(noStyle, "%s", formatReplayTally(tally))
	out.printLine(boldStyle, "%s", tally)
	return nil
}

// newReplayedDeploymentTableRow shows a deployment that was bad, or that Bakewatch would have stopped.
func newReplayedDeploymentTableRow(r replay.DeploymentResult) tableRow {
	was, color := "good", redStyle
	switch {
	case r.Deployment.IsBad && r.IsDetected():
		was, color = "bad", greenStyle
	case r.Deployment.IsBad:
		was, color = "bad", yellowStyle
	}
	after := "-"
	if r.IsDetected() {
		after = phrase.Duration(r.DetectedAfter())
	}
	return tableRow{style: color, cells: []string{r.RecordingName, r.Deployment.Name, was, formatReplayedDeploymentOutcome(r), after, explainReplayedDeploymentOutcome(r)}}
}

// formatReplayedDeploymentOutcome says in a word or two what would have happened to a deployment.
func formatReplayedDeploymentOutcome(r replay.DeploymentResult) string {
	switch {
	case r.HighestRulingPower >= rules.PowerAuto:
		return "rolled back"
	case r.HighestRulingPower == rules.PowerAsk:
		return "asked"
	case r.HighestRulingPower == rules.PowerNotify:
		return "notified"
	case r.OutcomeUnlessRolledBack != "":
		return string(r.OutcomeUnlessRolledBack)
	}
	return string(watcher.OutcomeUndecided)
}

// explainReplayedDeploymentOutcome is the reason of the breached rule, or else of the rule that came closest to a
// breach, or else what all rules said last.
func explainReplayedDeploymentOutcome(r replay.DeploymentResult) string {
	switch {
	case r.HighestRulingPower > rules.PowerNone:
		return r.BreachReason
	case r.EvaluationWithHighestEValue.SequentialTest != nil:
		return r.EvaluationWithHighestEValue.Reason
	}
	reasons := make([]string, len(r.LastEvaluations))
	for i, evaluation := range r.LastEvaluations {
		reasons[i] = evaluation.Reason
	}
	return strings.Join(reasons, " ")
}

// formatReplayTally writes "Bakewatch would have stopped 10 of 16 bad deployments (8 only after
// asking), half of them within 6m, and 1 of 100 good ones."
func formatReplayTally(t replay.DetectionTally) string {
	count := func(stopped, alone, all int, what string) string {
		text := fmt.Sprintf("%d of %d %s", stopped, all, what)
		if asked := stopped - alone; asked > 0 {
			text += fmt.Sprintf(" (%d only after asking)", asked)
		}
		return text
	}
	text := "Bakewatch would have stopped " + count(t.DetectedBadDeploymentCount, t.BadRolledBackWithoutAskingCount, t.BadDeploymentCount, "bad deployments")
	if t.DetectedBadDeploymentCount > 0 {
		text += ", half of them within " + phrase.Duration(t.MedianDetectionTime) + ","
	}
	return text + " and " + count(t.FalseAlarmCount, t.HealthyRolledBackWithoutAskingCount, t.HealthyDeploymentCount, "good ones") + "."
}

// replayJSONReport is what replay prints as JSON.
type replayJSONReport struct {
	Deployments []replayedDeployment `json:"deployments"`
	replay.DetectionTally
	MedianDetectionTime string `json:"median,omitempty"` // after the deployment, of the bad ones that were detected
}

type replayedDeployment struct {
	RecordingName          string               `json:"recording"`
	DeploymentName         string               `json:"deployment"`
	DeployedAt             time.Time            `json:"at"`
	IsBad                  bool                 `json:"bad"`
	IsDetected             bool                 `json:"detected"`
	HighestRulingPower     rules.Power          `json:"power"`
	DetectedAfter          string               `json:"after,omitempty"`
	BreachedRuleName       string               `json:"rule,omitempty"`
	Reason                 string               `json:"why,omitempty"`
	OutcomeIfNotRolledBack watcher.WatchOutcome `json:"outcome,omitempty"`
}

func newReplayJSONReport(results []replay.DeploymentResult, tally replay.DetectionTally) replayJSONReport {
	report := replayJSONReport{Deployments: []replayedDeployment{}, DetectionTally: tally}
	if tally.MedianDetectionTime > 0 {
		report.MedianDetectionTime = rules.Duration(tally.MedianDetectionTime).String()
	}
	for _, r := range results {
		one := replayedDeployment{
			RecordingName: r.RecordingName, DeploymentName: r.Deployment.Name, DeployedAt: r.Deployment.DeployedAt, IsBad: r.Deployment.IsBad,
			IsDetected: r.IsDetected(), HighestRulingPower: r.HighestRulingPower, BreachedRuleName: r.BreachedRuleName, Reason: explainReplayedDeploymentOutcome(r), OutcomeIfNotRolledBack: r.OutcomeUnlessRolledBack,
		}
		if r.DetectedAfter() > 0 {
			one.DetectedAfter = rules.Duration(r.DetectedAfter()).String()
		}
		report.Deployments = append(report.Deployments, one)
	}
	return report
}
