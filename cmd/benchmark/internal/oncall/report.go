package oncall

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
)

// The most that people should get.
const chatOfHealthy, chatOfRollback, wordsBeforeLink = 1, 3, 60

func (r Report) listFindings() []finding { return slices.Concat(r.listPromises(), r.findNoise()) }

// listPromises has what must never happen.
func (r Report) listPromises() []finding {
	inPagerDuty, inAlertmanager := r.findLostPages()
	return []finding{
		inPagerDuty, inAlertmanager, r.findMutedAlerts(), r.findUnseenRollbacks(), r.findNeedlessPages(), r.findStrayEvents(),
		r.findLeftovers(), r.findLatePages(), r.findUntruePages(), r.findLongQuestions(),
	}
}

func (r Report) findLongQuestions() finding {
	f := finding{name: fmt.Sprintf("questions with over %d words before their link", wordsBeforeLink)}
	for _, d := range r.deliveries {
		if m := d.As(actions.AudienceChat); m.Question != nil {
			words := len(strings.Fields(m.Title + " " + strings.Join(m.Lines, " ")))
			f.add(words > wordsBeforeLink, words, "words:", d)
		}
	}
	return f
}

func (r Report) findNoise() []finding {
	alerts := finding{name: "automatic rollbacks that help, with over 1 alert"}
	healthy := finding{name: fmt.Sprintf("healthy releases with over %d chat message", chatOfHealthy)}
	helped := finding{name: fmt.Sprintf("automatic rollbacks that help, with over %d chat messages", chatOfRollback)}
	alertsOf := map[*draw.ShiftRelease]int{}
	for _, d := range r.deliveries {
		alertsOf[d.release] += len(d.alerts)
	}
	r.forEachRelease(func(shift int, release *draw.ShiftRelease) {
		chat := r.day.Shifts[shift].CountChatMessages(*release)
		if release.IsUntroubled {
			healthy.add(chat > chatOfHealthy, "shift", shift, "version", release.Version, "has", chat)
		}
		if release.WasHelped {
			alerts.add(alertsOf[release] > 1, "shift", shift, "version", release.Version, "has", alertsOf[release])
			helped.add(chat > chatOfRollback, "shift", shift, "version", release.Version, "has", chat)
		}
	})
	return []finding{alerts, healthy, helped}
}

// ListFaults has a line for each case that the table counts.
func (r Report) ListFaults() (lines []string) {
	for _, f := range r.listFindings() {
		for _, fault := range f.faults {
			lines = append(lines, f.name+": "+fault)
		}
	}
	return lines
}

// FormatReport returns a page of Markdown.
func FormatReport(firstSeed uint64, r Report) string {
	releases := 0
	r.forEachRelease(func(int, *draw.ShiftRelease) { releases++ })
	var page strings.Builder
	fmt.Fprintf(&page, "# A day on call\n\n%d releases of %d services in %d teams, from seed %d.\n\n", releases, len(r.day.Shifts), len(teams), firstSeed)
	page.WriteString("| mistake | made | possible |\n|---|---|---|\n")
	for _, f := range r.listFindings() {
		fmt.Fprintf(&page, "| %s | %d | %d |\n", f.name, len(f.faults), f.all)
	}
	return page.String() + "\n"
}
