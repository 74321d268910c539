package resources

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// finding is about one gauge, of an instance or of the version. It is zero if that wasn't measured.
type finding struct {
	sign  sign
	gauge gauge
	grade grade
	share float64 // of what is allowed
	text  string
	// since is when it began, if that was before it could be seen.
	since time.Time

	affected, fine []*instance
}

type grade uint8

const (
	unmeasured grade = iota
	ordinary
	dearer // it costs more, but does no harm
	harmful
)

func (f finding) compare(other finding) int {
	return cmp.Or(cmp.Compare(f.grade, other.grade), cmp.Compare(f.share, other.share))
}

// findCommon returns the finding that at least half of the instances reach. A single one may be the leader, or run a job.
func findCommon(all []*instance, judge func(*instance) finding) finding {
	return findRanked(all, judge, func(count int) int { return count / 2 })
}

// findWorst is for what no leader or job explains.
func findWorst(all []*instance, judge func(*instance) finding) finding {
	return findRanked(all, judge, func(count int) int { return count - 1 })
}

// findRanked returns one of the instances' findings. The mildest has rank 0.
func findRanked(all []*instance, judge func(*instance) finding, rank func(count int) int) finding {
	var findings []finding
	var affected, fine []*instance
	for _, i := range all {
		f := judge(i)
		switch f.grade {
		case unmeasured:
			continue
		case harmful:
			affected = append(affected, i)
		default:
			fine = append(fine, i)
		}
		findings = append(findings, f)
	}
	if len(findings) == 0 {
		return finding{}
	}
	slices.SortStableFunc(findings, finding.compare)
	f := findings[rank(len(findings))]
	f.affected, f.fine = affected, fine
	return f
}

func (g gauge) format(amount float64) string {
	if g == memory {
		return quantity.Format(amount, quantity.UnitBytes)
	}
	return quantity.FormatNumber(float64(int64(amount)))
}

// streak follows one kind of harm over time.
type streak struct {
	last           finding // the last harmful one
	since, lastAt  time.Time
	longestPause   time.Duration
	isLong, goesOn bool
}

// timing says when a streak is a breach.
type timing struct {
	// It must last for patience, with pauses of up to maxPause. It then outlasts its harm by afterglow.
	patience, maxPause, afterglow time.Duration
}

// add lets no breach end by a lack of readings, as when instances restart.
func (s *streak) add(at time.Time, f finding, t timing) {
	pause := at.Sub(s.lastAt)
	switch {
	case f.grade == harmful:
		if !s.since.IsZero() {
			s.longestPause = max(s.longestPause, min(pause, t.maxPause))
		}
		s.last, s.since, s.lastAt = f, cmp.Or(s.since, at), at
		s.isLong = !guard.IsOnHold(guard.Symptom{Lasted: at.Sub(s.since), Patience: t.patience})
		s.goesOn = true
	case s.isLong && (f.grade == unmeasured || pause <= s.longestPause+t.afterglow):
	case pause <= t.maxPause:
		s.goesOn = false
	default:
		*s = streak{}
	}
}

func (s *streak) isBreach() bool { return s != nil && s.isLong && s.goesOn }
