package draw

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/internal/control"
)

// Setting is a plan and its executor.
type Setting struct {
	Name     string
	rollback string
	// isTaught says that it has the rules of the README's plan.
	isTaught bool
}

const (
	starterLine = "rollback = [{ use = 'starter', reversible = true }]\n"
	controlLine = "rollback = [{ use = 'starter', reversible = true, control = true }]\n"
)

// Settings are compared on the same releases. Like the README's, the first executor can start no control.
var Settings = []Setting{
	{"default rules", "", false},
	{"README's plan", "", true},
	{"default rules, with start_control", starterLine, false},
	{"README's plan, with start_control", starterLine, true},
	{"default rules, with control = true", controlLine, false},
	{"README's plan, with control = true", controlLine, true},
}

// Lines returns those of its plan.
func (s Setting) Lines() (string, error) {
	if !s.isTaught {
		return s.rollback, nil
	}
	taught, err := harness.ReadPlanOfREADME()
	return s.rollback + taught, err
}

// IsDefaultOf reports whether it is the other one without the README's rules.
func (s Setting) IsDefaultOf(other Setting) bool {
	return other.isTaught && !s.isTaught && s.rollback == other.rollback
}

// These begin the tables of FormatStory and FormatPeer.
const (
	BadStoriesHead = `# Bad releases

Times and failed requests count from the onset until the decision. The medians are of all releases.
A release that stays live counts as the worst. So does a rollback before the onset, which is a false alarm.
Of those that are rolled back, a release ends blamed unless its rollback clears it.

| release | decided by | rolled back | false alarms | median time | median failed requests | ends blamed | kept by the default rules | paged | with a control | longest control |
|---|---|---|---|---|---|---|---|---|---|---|
`
	HealthyStoriesHead = `
# Healthy releases

| release | decided by | rolled back | ends blamed | kept by the default rules | paged | with a control | longest control |
|---|---|---|---|---|---|---|---|
`
)

// FormatStory returns a row for Bakewatch. byDefault has the same releases under the default rules, or is nil.
func FormatStory(story Story, setting Setting, results, byDefault []Result) string {
	var exposures []exposure
	blamed, paged, controlled, longest := 0, 0, 0, 0
	for _, r := range results {
		exposures = append(exposures, r.exposure)
		blamed += int(oneIf(r.endsBlamed()))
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
	kept := ""
	if byDefault != nil {
		kept = strconv.Itoa(len(findKeptByDefault(results, byDefault)))
	}
	row := fmt.Sprintf("| %s | %s | %s | %d | %s | %d | %d | %s |\n", story.Name, setting.Name, story.formatRollbacks(exposures), blamed, kept, paged, controlled, length)
	return strings.ReplaceAll(row, "  ", " ")
}

// findKeptByDefault returns those that only the README's plan has rolled back.
func findKeptByDefault(results, byDefault []Result) (found []Result) {
	for i, r := range results {
		if r.isRolledBack() && !byDefault[i].isRolledBack() {
			found = append(found, r)
		}
	}
	return found
}

// FormatPeer lets the peer decide about each release, and returns its row.
func FormatPeer(story Story, peer Peer, releases []Scrapes) string {
	var exposures []exposure
	for _, s := range releases {
		exposures = append(exposures, s.world.measureExposure(s.users, peer.findRollback(s)))
	}
	return fmt.Sprintf("| %s | %s | %s | | | | | |\n", story.Name, peer.Name, story.formatRollbacks(exposures))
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
