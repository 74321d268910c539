package losses

import (
	"fmt"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// norm is what the yardstick has found ordinary for some answers.
type norm struct {
	// depth is the least part of the expected ones, and spell is how long there may be still fewer.
	depth float64
	spell time.Duration
}

// Tally is the answers of some time.
type Tally struct {
	Duration time.Duration
	Served   float64
	// byRate are expected by their earlier rate, and byShare by their earlier share. A loss falls short of both: the rate alone
	// would blame lower demand, and the share alone whatever comes on top.
	byRate, byShare float64
}

// Expect returns a tally for which only one count is expected.
func Expect(expected, served float64, duration time.Duration) Tally {
	return Tally{duration, served, expected, expected}
}

func (t Tally) plus(more Tally) Tally {
	return Tally{t.Duration + more.Duration, t.Served + more.Served, t.byRate + more.byRate, t.byShare + more.byShare}
}

// Expected returns how many there should have been.
func (t Tally) Expected() float64 { return min(t.byRate, t.byShare) }

func (t Tally) lost() float64     { return max(0, t.Expected()-t.Served) }
func (t Tally) lostRate() float64 { return t.lost() / max(t.Duration, 1).Seconds() }

func (t Tally) describe() string {
	return fmt.Sprintf("%s in %s, where %s were expected.", formatCount(t.Served), rules.Duration(t.Duration), formatCount(t.Expected()))
}

// Level has the missing answers of the expected ones.
func (t Tally) Level() picture.Level {
	return picture.Level{Sum: t.lost(), Count: t.Expected()}
}

// deviations are those of a count that has only chance against it.
func (t Tally) deviations() float64 { return 2 * (math.Sqrt(t.Expected()) - math.Sqrt(t.Served)) }

// Shortfall is the time, up to now, with too few answers. It is zero while there are enough.
type Shortfall struct {
	Tally
	recovery Tally // its end, if that has about the expected answers
	IsProven bool
}

// Add takes the next step. Too few are less than the part depth of the expected ones.
func (s *Shortfall) Add(step Tally, depth float64) {
	s.Tally, s.recovery = s.plus(step), s.recovery.plus(step)
	back := max(recoveredShare, (1+depth)/2)
	if s.recovery.Served < back*s.recovery.Expected() {
		s.recovery = Tally{}
	}
	// A scrape may bring the answers of several steps, which hides all but a collapse.
	hasRecovered := s.recovery.Served >= strayAnswers && (depth <= CollapsedShare || s.recovery.Duration >= picture.LongestScrape)
	if s.IsProven { // a dip in what is expected is no recovery
		depth = min(back, 2*max(depth, CollapsedShare))
	}
	if hasRecovered || s.Served >= depth*s.Expected() {
		*s = Shortfall{}
	}
}

// isSuspect reports whether the next minutes may prove it.
func (s *Shortfall) isSuspect() bool {
	return s.IsProven || s.Expected() >= MinExpectedToDoubt && s.deviations() >= deviationsToDoubt && s.Duration > picture.LongestScrape
}

// isClear reports whether it is beyond chance, and still goes on.
func (s *Shortfall) isClear() bool {
	isBeyondChance := s.Expected() >= MinExpectedToBreach && s.deviations() >= deviationsToBreach
	return isBeyondChance && s.recovery.Served == 0
}

// hasLasted reports whether it is clear, and no guard wants to see more of it.
func (s *Shortfall) hasLasted(symptom guard.Symptom) bool {
	if s.IsProven {
		return true
	}
	return s.isClear() && !guard.IsOnHold(symptom)
}

// average is a rate whose past fades.
type average struct{ count, seconds float64 }

func (a *average) add(count float64, span, memory time.Duration) {
	kept := math.Exp(-span.Seconds() / memory.Seconds())
	a.count = kept*a.count + count
	a.seconds = kept*a.seconds + span.Seconds()
}

func (a *average) rate() float64 { return ratio(a.count, a.seconds) }

// ratio is 0 without a whole.
func ratio(part, whole float64) float64 {
	if whole <= 0 {
		return 0
	}
	return part / whole
}
