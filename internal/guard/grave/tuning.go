package grave

import "time"

// Sizes.
const (
	// graveShare of the requests fail beyond the usual share.
	graveShare = 0.25
	// benefitOfDoubt is in deviations. Without it, chance would hide a quarter of few requests half of the time.
	benefitOfDoubt = 1.5
	// troubledShare begins and ends a run of failures. A grave share hardly ever falls below it by chance.
	troubledShare = 0.1
	// minRequests are more than one client's bad luck.
	minRequests = 10
	// clearDeviations are more than a service that always fails a lot shows in a bake.
	clearDeviations = 4
	// riseDeviations of the requests are a clear rise.
	riseDeviations = 2.5
	// busyRate is in requests a second. No autoscaler takes the last instance from such a service.
	busyRate = 0.5
	// Spikes are a habit if there were so many in a day. At a start fewer do, because the journal may not know the earlier starts.
	spikesOfHabit, spikesOfStarts = 3, 2
)

// Times.
const (
	// deadline is from the beginning of the harm to its page.
	deadline = 3 * time.Minute
	// longestScrape is Prometheus' default interval. Any such span has news of every instance.
	longestScrape = time.Minute
	// window has enough requests at one a second, and whole scrapes at the usual intervals.
	window = 2 * time.Minute
	// demandMemory is short enough to follow the time of day.
	demandMemory = 4 * time.Minute
	// startLag is how much later than a rollout's last event its instances may start.
	startLag = 3 * time.Minute
)
