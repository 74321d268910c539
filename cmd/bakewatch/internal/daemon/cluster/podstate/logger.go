package podstate

import (
	"slices"
)

// Logger is the container of a pod whose log says most.
type Logger struct {
	Name                  string
	IsRunning, HasCrashed bool
	// IsCrashInPreviousRun means that Kubernetes has the crash's log under "previous".
	IsCrashInPreviousRun bool
}

// FindLogger returns a container that crashed and is still in trouble, such as a migration, or else the main one. It
// returns false if that has never run.
func (v View) FindLogger(p Pod, version string) (Logger, bool) {
	image := v.findMainImage(p, version)
	for _, isChosen := range []func(container) bool{
		func(c container) bool { return c.crash != nil && c.image == image },
		func(c container) bool { return c.crash != nil && !c.isFine },
		func(c container) bool { return !c.isInit && (c.image == image || image == "") },
	} {
		if i := slices.IndexFunc(p.containers, isChosen); i >= 0 {
			c := p.containers[i]
			l := Logger{Name: c.name, IsRunning: !c.runsSince.IsZero(), HasCrashed: c.crash != nil}
			l.IsCrashInPreviousRun = l.HasCrashed && c.waiting.reason != "Terminated"
			return l, l.IsRunning || l.HasCrashed
		}
	}
	return Logger{}, false
}
