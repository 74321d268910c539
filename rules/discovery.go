package rules

import (
	"errors"
	"time"
)

// DiscoveryMode says what happens if a version appears in Prometheus without an event.
type DiscoveryMode string

// The modes.
const (
	DiscoverAndNotify DiscoveryMode = ""
	DiscoverAndWatch  DiscoveryMode = "watch"
	DiscoverNothing   DiscoveryMode = "off"
)

// TOMLValues lists the modes as they are written in a plan.
func (DiscoveryMode) TOMLValues() []any { return []any{"notify", true, false} }

// UnmarshalTOML reads one of TOMLValues.
func (m *DiscoveryMode) UnmarshalTOML(value any) error {
	switch value {
	case "notify":
		*m = DiscoverAndNotify
	case true:
		*m = DiscoverAndWatch
	case false:
		*m = DiscoverNothing
	default:
		return errors.New(`write "notify", true or false`)
	}
	return nil
}

// DiscoversVersions reports whether Bakewatch looks for versions of the service that weren't announced.
func (p Plan) DiscoversVersions() bool {
	return p.Discovery != DiscoverNothing && (p.SeriesSelection.VersionLabel != "" || p.SeriesSelection.VersionJoin != nil)
}

// SeenVersion is a version that a service's metrics have, or had a moment ago.
type SeenVersion struct {
	Label       string // any text: whoever can write metrics chooses it
	FirstSeenAt time.Time
	// IsNew means that Prometheus had another version of the service before this one.
	IsNew        bool
	Instances    int     // now
	TrafficShare float64 // 1 for the only version of an idle service
}

// IsRelease tells a release from a debugging pod.
func (v SeenVersion) IsRelease() bool {
	return v.Instances >= 2 || v.Instances == 1 && v.TrafficShare >= 0.05
}

// UnannouncedPolicyName names the last policy in the plan of a discovered watch. It limits the power to ask.
const UnannouncedPolicyName = "not announced"
