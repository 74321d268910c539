package watcher

import (
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
)

func (w *Watch) deploymentWithoutConfigurations() rules.Deployment {
	d := w.Deployment
	d.Version, d.PreviousVersion = versionname.Code(d.Version), versionname.Code(d.PreviousVersion)
	return d
}

// knownConfigurations returns the value of RollbackSubject.KnownConfigurations.
func (l Lane) knownConfigurations() string {
	return strings.Join(slices.DeleteFunc(l.knownVersions(), func(name string) bool { return !versionname.HasSettings(name) }), " ")
}
