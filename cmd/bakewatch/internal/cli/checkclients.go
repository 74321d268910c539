package cli

import (
	"fmt"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clients"
	"github.com/bakewatch/bakewatch/configs"
)

// addClientFindings adds what the daemon would find when it starts with this file. The result must have all its plans.
func (f *configCheckResult) addClientFindings(d *configs.DaemonConfig) {
	warnings, notes := clients.Check(d)
	f.problems = append(f.problems, warnings...)
	addNote := func(section, message, hint string) {
		note := d.LocateKey(section)
		note.SectionName, note.Message, note.Hint = section, message, hint
		notes = append(notes, note)
	}
	if !f.problems.HasErrors() { // a broken plan may use any channel
		for _, name := range clients.ListUnusedChannels(d, f.validPlans) {
			addNote("channel."+name, "nothing uses this channel, so it gets no messages", fmt.Sprintf("add chat = [%q] or page = [%[1]q] to [notify]", name))
		}
		unplanned, unlinked := clients.CheckStatusChannels(d, f.validPlans)
		f.problems = append(f.problems, unplanned...)
		notes = append(notes, unlinked...)
	}
	for _, note := range notes {
		f.liveFindings = append(f.liveFindings, livecheck.LocatedFinding{Problem: note, Level: livecheck.LevelNote, CheckName: "file"})
	}
}
