package losses

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// answers counts errors as good, because they are the matter of another rule.
type answers struct{ all, good float64 }

func (a answers) plus(more answers) answers { return answers{a.all + more.all, a.good + more.good} }
func (a answers) goodShare() float64        { return ratio(a.good, a.all) }

func (a answers) minus(part answers) answers {
	return answers{max(0, a.all-part.all), max(0, a.good-part.good)}
}

// Requests also tells no requests from no data.
func (c *Config) Requests(of *picture.Counts) (count float64, hasSeries bool) {
	if c.Measure == picture.TimedRequests {
		return of.Durations.Requests(), of.Durations.HasSeries
	}
	return of.Answers.All, of.Answers.HasSeries
}

func (c *Config) count(of *picture.Counts) answers {
	all, _ := c.Requests(of)
	if !c.CountsRefusals {
		return answers{all, all}
	}
	return answers{all, max(0, all-of.Answers.Rejected)}
}

// lately has the answers of one to two spans, so that a long loss is told by its current figures.
type lately struct {
	earlier, latest answers
	since           time.Time
}

func (l *lately) add(a answers, at time.Time, span time.Duration) {
	if at.Sub(l.since) >= span {
		*l = lately{earlier: l.latest, since: at}
	}
	l.latest = l.latest.plus(a)
}

func (l *lately) sum() answers { return l.earlier.plus(l.latest) }
