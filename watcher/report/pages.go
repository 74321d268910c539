package report

import "fmt"

// computeInterruptions counts a release that paged once, as a pager does: its later messages update that incident.
func computeInterruptions(releases []*Release) []Figure {
	paged, messages := 0, 0
	for _, r := range releases {
		paged, messages = paged+min(r.PageMessages, 1), messages+r.PageMessages
	}
	rollbacks := filterReleases(releases, func(r *Release) bool { return r.Remedy == RemedyRollback })
	wrong := filterReleases(rollbacks, func(r *Release) bool { return r.IsFalseAlarm })
	return []Figure{
		newFigure("Pages", "Releases that paged a person. Those that joined another's page don't count.", "").
			withCount(paged, formatCount(messages, "messages")+", with reminders and updates."),
		newFigure("Rollbacks", "Rollbacks that Bakewatch started, with or without votes.", "").
			withCount(len(rollbacks), fmt.Sprintf("False alarms among them: %d.", len(wrong))),
	}
}

func (f Figure) withCount(count int, basis string) Figure {
	f.Value, f.Unit, f.Text, f.Basis = new(float64(count)), "count", fmt.Sprint(count), basis
	return f
}
