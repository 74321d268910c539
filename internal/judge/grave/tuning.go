package grave

import "time"

// Sizes.
const (
	// benefitOfDoubt is in deviations. Without it, chance would hide a quarter of few requests half of the time.
	benefitOfDoubt = 1.5
	// riseDeviations of the requests are a clear rise.
	riseDeviations = 2.5
	// A rollback has made failures worse if they rise by leastWorsening of the requests, and by worseningPart of themselves.
	leastWorsening, worseningPart = 0.1, 0.25
	// busyRate is in requests a second. No autoscaler takes the last instance from such a service.
	busyRate = 0.5
)

// Times.
const (
	// deadline is from the beginning of the harm to its page.
	deadline = 3 * time.Minute
	// window has enough requests at one a second, and whole scrapes at the usual intervals.
	window = 2 * time.Minute
	// demandMemory is short enough to follow the time of day.
	demandMemory = 4 * time.Minute
	// An outage that has lasted for knownOutage is no news while a release rolls out, which may be its fix.
	knownOutage = 15 * time.Minute
	// startLag is how much later than a rollout's last event its instances may start.
	startLag = 3 * time.Minute
)
