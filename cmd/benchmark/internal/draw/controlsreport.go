package draw

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/internal/control"
)

// Setting is some lines of a plan.
type Setting struct{ Name, Lines string }

const controlLine = "rollback = [{ use = 'deployer', reversible = true, control = true }]\n"

// Settings are compared on the same releases.
var Settings = []Setting{{"default rules", ""}, {"default rules and control", controlLine}}

// These begin the tables of FormatStory and FormatPeer.
const (
	BadStoriesHead = `# Bad releases

Times and failed requests count from the onset until the decision. The medians are of all releases.
A release that stays live counts as the worst. So does a rollback before the onset, which is a false alarm.

| release | decided by | rolled back | false alarms | median time | median failed requests | paged | with a control | longest control |
|---|---|---|---|---|---|---|---|---|
`
	HealthyStoriesHead = `
# Healthy releases

| release | decided by | rolled back | paged | with a control | longest control |
|---|---|---|---|---|---|
`
)

// FormatStory returns a row for Bakewatch.
func FormatStory(story Story, setting Setting, results []Result) string {
	var exposures []exposure
	paged, controlled, longest := 0, 0, 0
	for _, r := range results {
		exposures = append(exposures, r.exposure)
		paged += int(oneIf(r.isPaged()))
		controlled += int(oneIf(len(r.controls) > 0))
		for _, run := range r.controls {
			longest = max(longest, r.lengthOf(run))
		}
	}
	length := ""
	if controlled > 0 {
		length = duration(longest).String()
	}
	row := fmt.Sprintf("| %s | %s | %s | %d | %d | %s |\n", story.Name, setting.Name, story.formatRollbacks(exposures), paged, controlled, length)
	return strings.ReplaceAll(row, "  ", " ")
}

// FormatPeer lets the peer decide about each release, and returns its row.
func FormatPeer(story Story, peer Peer, releases []Scrapes) string {
	var exposures []exposure
	for _, s := range releases {
		exposures = append(exposures, s.world.measureExposure(s.users, peer.findRollback(s)))
	}
	return fmt.Sprintf("| %s | %s | %s | | | |\n", story.Name, peer.Name, story.formatRollbacks(exposures))
}

func (s Story) formatRollbacks(all []exposure) string {
	var delays, failed []int
	early := 0
	for _, e := range all {
		switch {
		case e.rolledBackAt <= e.onsetAt:
			early++
		case e.rolledBackAt < forever:
			delays = append(delays, e.rolledBackAt-e.onsetAt)
			failed = append(failed, int(math.Round(e.failedRequests)))
		}
	}
	if !s.IsBad() {
		return fmt.Sprintf("%d of %d", early+len(delays), len(all))
	}
	slices.Sort(delays)
	slices.Sort(failed)
	medians := "never | unbounded"
	if middle := len(all) / 2; middle < len(delays) {
		medians = fmt.Sprintf("%s | %d", duration(delays[middle]), failed[middle])
	}
	return fmt.Sprintf("%d of %d | %d | %s", len(delays), len(all), early, medians)
}

// lengthOf counts one that wasn't stopped until the end of the run.
func (r Result) lengthOf(run control.Run) int {
	if run.StoppedAt.IsZero() {
		return r.lastAt - harness.SecondOf(run.StartedAt)
	}
	return harness.SecondOf(run.StoppedAt) - harness.SecondOf(run.StartedAt)
}
