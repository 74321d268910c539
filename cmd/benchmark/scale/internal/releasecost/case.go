// Package releasecost measures what three releases of one ordinary service cost Prometheus: good, good and bad.
// All samples are written beforehand, so Prometheus scrapes nothing and its CPU is that of queries. It needs Linux.
//
// Start reading at Run.Measure.
package releasecost

import (
	"context"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	serviceName = "orders"
	day         = 24 * time.Hour
	pastDays    = 7
	week        = pastDays * day

	// fullBake is that of a default plan. The cost of a shorter one is extrapolated to it.
	fullBake = 30 * time.Minute
	minBake  = 2 * time.Minute  // before that, the start is all there is to extrapolate from
	interval = 15 * time.Second // between evaluations of a default plan

	maxPodRoutes = 2500             // a day of them is written in memory
	liveAge      = 3 * time.Hour    // of the version that the first release replaces
	timeToStart  = 20 * time.Second // for Prometheus and the daemon
	timeToClose  = time.Minute      // from the end of a bake to the next release
	timeToFind   = 10 * time.Minute // for the bad release: twice the time in which rules allow for a cold start
)

// Case is the size of the service, and the length of its bakes.
type Case struct {
	Pods, Routes int
	Bake         time.Duration
}

// Check says which flag is out of range.
func (c Case) Check() error {
	if c.Pods < 1 || c.Routes < 1 || c.Pods > maxPodRoutes/c.Routes {
		return fmt.Errorf("-pods and -routes must be at least 1, and their product at most %d", maxPodRoutes)
	}
	if c.Bake < minBake || c.Bake > fullBake {
		return fmt.Errorf("-minutes must be from %.0f to %.0f", minBake.Minutes(), fullBake.Minutes())
	}
	return nil
}

// Files returns the daemon's file and the plan, by name.
func (c Case) Files(prometheusURL, listen string) map[string]string {
	return map[string]string{
		"bakewatch.toml":  fmt.Sprintf("plans = ['plans/*.toml']\nnats.listen = '127.0.0.1:0'\nhttp.listen = %q\nprometheus.main.url = %q\n", listen, prometheusURL),
		"plans/plan.toml": fmt.Sprintf("service = %q\nowner = 'platform'\npreset = 'prometheus-http'\nselect.version = 'version'\nbake = %q\n", serviceName, rules.Duration(c.Bake)),
	}
}

// WriteSamples writes a week with a release a day, and the three releases to come. The first is due soon after it returns.
func (c Case) WriteSamples(ctx context.Context, folder string) ([]Release, error) {
	began := time.Now()
	from := began.Add(-week - liveAge).Truncate(time.Second)
	for number := range pastDays {
		if err := c.writeBlock(ctx, folder, Release{number: number, from: from, to: from.Add(day)}); err != nil {
			return nil, err
		}
		from = from.Add(day)
	}
	timeToWrite := time.Since(began) / pastDays // less than a day is left
	live := Release{number: pastDays, from: from, to: time.Now().Add(timeToWrite + timeToStart).Truncate(time.Second)}
	first := live.next(c.Bake + timeToClose)
	second := first.next(c.Bake + timeToClose)
	bad := second.next(fullBake) // so that there are samples for a full bake from the first release on
	bad.isBad = true
	for _, r := range []Release{live, first, second, bad} {
		if err := c.writeBlock(ctx, folder, r); err != nil {
			return nil, err
		}
	}
	return []Release{first, second, bad}, nil
}

func (r Release) next(life time.Duration) Release {
	return Release{number: r.number + 1, from: r.to, to: r.to.Add(life)}
}
