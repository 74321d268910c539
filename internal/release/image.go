package release

import (
	"cmp"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// sameTime allows for a pipeline that awaits one workload's rollout before it starts the next.
const sameTime = 2 * time.Minute

// NewImage is an image that a deployment has brought to an environment. It is zero if none is known.
type NewImage struct {
	name, environment string
	at                time.Time
}

// NewImageOf is zero for a change of the configuration alone.
func NewImageOf(d rules.Deployment) NewImage {
	version, _ := rules.SplitConfiguration(d.Version)
	previous, _ := rules.SplitConfiguration(d.PreviousVersion)
	name := cmp.Or(d.Image, d.Artifact)
	if name == "" || version == previous || d.FeatureFlag != "" {
		return NewImage{}
	}
	return NewImage{name, d.Environment, d.OccurredAt}
}

// CameWith reports whether both are the same image at the same time. That makes one incident, but no release.
func (i NewImage) CameWith(other NewImage) bool {
	return i.name != "" && i.name == other.name && i.environment == other.environment && i.at.Sub(other.at).Abs() <= sameTime
}

// Key is the same for one image in one environment, whenever it came. It is empty if no image is known.
func (i NewImage) Key() string {
	if i.name == "" {
		return ""
	}
	return i.environment + " " + i.name
}

// CommitKey is the same for all that one commit deploys to an environment. It is empty if no commit is known.
func CommitKey(d rules.Deployment) string {
	if d.Commit == "" || d.FeatureFlag != "" {
		return ""
	}
	return d.Environment + " commit " + d.Commit
}
