package rollouts

import (
	"errors"
	"reflect"
	"slices"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// revisionFacts are what only the cluster can tell a lane about a rollout.
type revisionFacts struct {
	// HealthyVersion was seen with all its pods available, and hasn't lost most of them since.
	HealthyVersion string `json:"healthy,omitempty"`
	// Substance is workload.Template.HashSubstance of Version.
	Version      string `json:"version,omitempty"`
	Substance    string `json:"substance,omitempty"`
	IsAdjustment bool   `json:"adjustment,omitempty"`
	// FloatingVersions ran an image without a tag or digest, oldest first.
	FloatingVersions []string `json:"floating,omitempty"`
}

// maxFloatingVersions is as many revisions as a workload keeps by default.
const maxFloatingVersions = 10

func (f *revisionFacts) noteImage(name string, v workload.Version) {
	if v.HasFloatingImage() && !slices.Contains(f.FloatingVersions, name) {
		kept := f.FloatingVersions[max(0, len(f.FloatingVersions)+1-maxFloatingVersions):]
		f.FloatingVersions = append(slices.Clone(kept), name)
	}
}

// withRevisionFacts follows each step of the record. It completes the event, if there is one.
func (r record) withRevisionFacts(s *snapshot, event *rules.Deployment) record {
	f := &r.Facts
	name, _ := r.nameRelease(s.version, s.template)
	isCurrent := name == r.Version && s.versionErr == nil
	if isCurrent && f.Version != name || r.Version == "" {
		f.IsAdjustment = f.Version != "" && s.substance != "" && f.Substance == s.substance
		f.Version, f.Substance = r.Version, s.substance
	}
	if isCurrent && s.argo == nil && s.canary == nil { // an aborted canary leaves the old pods running
		f.noteImage(name, s.version)
	}
	switch {
	case event != nil:
		event.WasPreviousHealthy = f.HealthyVersion != "" && f.HealthyVersion == event.PreviousVersion
		event.FloatingVersions = f.FloatingVersions
		event.IsAdjustment = f.IsAdjustment && f.Version == event.Version
		if isCurrent && name == event.Version {
			event.Image = keepIfShortAndPrintable(s.version.Image)
		}
	case !isCurrent:
	case s.state == workload.RolloutComplete:
		f.HealthyVersion = name
	case s.isMostlyDown && f.HealthyVersion == name:
		f.HealthyVersion = ""
	}
	return r
}

// predatesNameOf reports whether an earlier build stored the record, and had no name for the template. That is no rollout.
func (r record) predatesNameOf(s *snapshot) bool {
	return r.Workload == s.id() && reflect.DeepEqual(r.Facts, revisionFacts{}) && s.version.IsUnnamed
}

// readVersion refuses a name that the plan would look for in the metrics, and never find.
func (m laneMatch) readVersion(w workload.Workload) (workload.Version, error) {
	version, err := w.Version(m.container)
	if version.IsUnnamed && m.readsVersionLabel {
		return workload.Version{}, errors.New(w.String() + " has no version that a label could show: use pods in the plan's [select], or set `container` to one with a tag other than latest")
	}
	return version, err
}
