package rules

// VersionTraffic says where a service's requests go after a rollout has finished. It leads to notifications, never to a
// rollback.
type VersionTraffic struct {
	State TrafficState
	// OtherVersions are label values from Prometheus, sorted. They may be unknown even if other versions serve.
	OtherVersions []string
}

// TrafficState says which versions get requests.
type TrafficState int

// The states.
const (
	TrafficUnknown         TrafficState = iota // the service is often idle, or Prometheus doesn't answer
	TrafficOnNewVersion                        // at least one request
	TrafficOnOtherVersions                     // all requests
	TrafficStopped                             // no version gets requests, although the service usually does

	// These are for plans in which no rule counts requests. A query's value doesn't prove requests.
	TrafficQueryFindsNewVersion
	TrafficQueryFindsOnlyPreviousVersion
)
