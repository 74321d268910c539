// Package moments measures all default rules on recorded series. A seed draws a moment without labelled trouble, and
// pretends a deployment there. The series is the service's traffic or its mean duration, with up to a week of its past.
//
// Start reading at Find, then samples.go, which says how a series becomes requests.
package moments

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

// All times are seconds.
const (
	minute = 60
	day    = 24 * 60 * minute

	minHistory, maxHistory = day, 7 * day
	minRecording           = 3 * day
	// calmBefore is the time before a deployment that rules compare with. It must be free of trouble too.
	calmBefore = 30 * minute
	// maxWatch is the bake of 30m, and time for the waits that may follow.
	maxWatch = 45 * minute
)

// role says what a series stands for.
type role string

const (
	traffic role = "traffic"
	mean    role = "mean"
	tripled role = "tripled" // the mean, times three from the deployment on
	memory  role = "memory"  // only in first days
)

// draws has mostly healthy moments, because their goals are counted in thousandths.
var draws = []role{traffic, mean, traffic, mean, tripled}

// Moment is all that a seed draws.
type Moment struct {
	seed      uint64
	role      role
	recording *Recording
	series    string
	second    int // of the recording
	fault     fault
	busyFrom  int // after the deployment
}

// maxSkippedSeeds ends the search for a description that no moment has.
const maxSkippedSeeds = 100_000

// Find returns the first moments from a seed on whose descriptions match. Each recording is drawn equally often.
// Seeds below harness.ReportingSeed draw from its first half, and the others from its second.
func Find(recordings []*Recording, first uint64, count int, pattern *regexp.Regexp) (found []Moment) {
	lastMatch := first
	for seed := first; len(found) < count && seed-lastMatch < maxSkippedSeeds; seed++ {
		m := draw(recordings, seed)
		if !m.recording.hasTrouble(m.second-calmBefore, m.second+maxWatch) && pattern.MatchString(m.String()) {
			found = append(found, m)
			lastMatch = seed
		}
	}
	return found
}

// The random streams of a seed.
const (
	choiceStream = iota
	requestStream
	busyStream
)

func draw(recordings []*Recording, seed uint64) Moment {
	random := simulator.NewRandomStream(seed, choiceStream)
	r := recordings[random.IntN(len(recordings))]
	from, until := minHistory, r.length()/2
	if seed >= harness.ReportingSeed {
		from, until = until, r.length()
	}
	return Moment{
		seed: seed, role: draws[seed%uint64(len(draws))], recording: r, series: r.series[random.IntN(len(r.series))],
		second: from + minute*random.IntN((until-maxWatch-from)/minute),
	}
}

// String describes the moment in one line.
func (m Moment) String() string {
	r := m.recording
	return strings.TrimSpace(fmt.Sprintf("seed=%d as=%s series=%s/%s/%s line=%d %s", m.seed, m.role, r.folder, r.name, m.series, m.second/r.rowLength+2, m.fault))
}
