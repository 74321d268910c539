// Package week has the types for what a service's page shows from Prometheus: its last week, and the versions that run.
// It reads and draws nothing.
//
// Start reading at View. Package weekcache fills it, and versioncache fills SeenVersions.
package week

import (
	"math"
	"slices"
	"time"
)

const (
	// Step is short enough that five bad minutes fill at least half of one. It holds two samples at any usual scrape interval.
	Step = 5 * time.Minute
	// Steps is how many values a chart has.
	Steps = int(7 * 24 * time.Hour / Step)
)

// View is what is known of a service's week in one environment.
type View struct {
	Environment string
	// Charts are the measures that have data, or are being read. They have no releases yet.
	Charts []Chart
	// Notes are sentences that say what is missing, and why.
	Notes     []string
	ReadAt    time.Time // of the last chart
	IsReading bool
}

// NewChart returns a week without data, whose last step holds now.
func NewChart(title string, now time.Time) Chart {
	from := now.Truncate(Step).Add(-time.Duration(Steps-1) * Step)
	return Chart{Title: title, From: from, Step: Step, Values: slices.Repeat([]float64{math.NaN()}, Steps)}
}
