package daemon

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/configs"
)

// checkSubjectsAreReceived fails if a reload has added a subject. The stream and its consumer are
// shared by all replicas, so they only change at a start.
func (d *Daemon) checkSubjectsAreReceived(reloaded *configs.DaemonConfig) error {
	received := d.cfg.DaemonConfigAtStart.Events.Subjects()
	for _, source := range reloaded.Events.Sources {
		if source.Subject != "" && !slices.Contains(received, source.Subject) {
			return fmt.Errorf("[events.%s] has the new subject %s: restart the daemon to receive its events", source.Name, source.Subject)
		}
	}
	return nil
}

// checkSubjectStillHasSource fails if a reload has removed the subject's source. Its events still
// arrive, and must not be read without its limits.
func (d *Daemon) checkSubjectStillHasSource(subject string) error {
	atStart := d.cfg.DaemonConfigAtStart.Events.SourceBySubject(subject)
	if atStart != nil && d.activeConfig.Load().eventCatalog().SourceBySubject(subject) == nil {
		return fmt.Errorf("[events.%s] no longer has the subject %s", atStart.Name, atStart.Subject)
	}
	return nil
}
