package course

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// tally is a picture.Counts in a fraction of the memory. Thousands of watches each keep a few hundred.
type tally struct {
	answers, failed, unavailable float32
	timed, seconds               float32
	refused, bucketed            float32
	above                        []float32 // each of Book.edges, up to the last that any request is above
}

func (b *Book) tally(c *picture.Counts) tally {
	a, d := &c.Answers, &c.Durations
	t := tally{answers: float32(a.All + a.FailedAtCallers), failed: float32(max(a.Failed, a.Unavailable) + a.FailedAtCallers), unavailable: float32(a.Unavailable + a.FailedAtCallers)}
	t.refused = float32(a.Rejected)
	if d.Seconds > 0 {
		t.timed, t.seconds = float32(d.Count), float32(d.Seconds)
	}
	t.bucketed = float32(d.Buckets.Total())
	for _, edge := range b.edges {
		count := d.Buckets.SurelyAbove(edge)
		if count <= 0 {
			break
		}
		t.above = append(t.above, float32(count))
	}
	return t
}

func (b *Book) tallyTraffic(t *picture.Traffic) tally { return b.tally(new(t.ReadableCounts())) }

// add never makes t share its counts with more.
func (t *tally) add(more tally) {
	t.answers += more.answers
	t.failed += more.failed
	t.unavailable += more.unavailable
	t.refused += more.refused
	t.timed += more.timed
	t.seconds += more.seconds
	t.bucketed += more.bucketed
	for i, count := range more.above {
		if i == len(t.above) {
			t.above = append(t.above, 0)
		}
		t.above[i] += count
	}
}

func (t tally) requests() float64 { return float64(cmp.Or(t.answers, t.bucketed, t.timed)) }

// measure takes a level from any tally.
type measure func(tally) picture.Level

func failures(t tally) picture.Level {
	return picture.Level{Sum: float64(t.failed), Count: float64(max(t.answers, t.failed))}
}

func refusals(t tally) picture.Level {
	return picture.Level{Sum: float64(t.refused), Count: float64(max(t.answers, t.refused))}
}

func meanDuration(t tally) picture.Level {
	return picture.Level{Sum: float64(t.seconds), Count: float64(t.timed)}
}

func aboveEdge(index int) measure {
	return func(t tally) picture.Level {
		l := picture.Level{Count: float64(t.bucketed)}
		if index < len(t.above) {
			l.Sum = float64(t.above[index])
		}
		return l
	}
}

// onsetFactor is more than neighboring steps differ by chance.
const onsetFactor = 3

// isOnset reports whether requests have suddenly become far more, or far worse.
func isOnset(before, after tally) bool {
	hasJumped := func(kind picture.Measure, by measure) bool {
		was := by(before)
		scale := Scale{Measure: kind, Usual: onsetFactor * was.Mean(), Trouble: by(after).Mean()}
		return was.Count > 0 && scale.Suffers(by(after))
	}
	hasSurged := before.requests() > 0 && after.requests() >= onsetFactor*before.requests()
	return hasSurged || hasJumped(picture.Errors, failures) || hasJumped(picture.MeanDuration, meanDuration)
}

// period is one or more steps.
type period struct {
	from, to   time.Time
	isTroubled bool
	// version is the whole service too if no label tells versions apart. Then old is empty, and the instances tell.
	whole, version, old tally
	routes              []cell[route]
	instances           []cell[*instance]
}

type route struct {
	name  string
	isOld bool
}

type cell[Key comparable] struct {
	key Key
	tally
}

func (p *period) join(next *period) {
	p.to = next.to
	p.isTroubled = p.isTroubled || next.isTroubled
	p.whole.add(next.whole)
	p.version.add(next.version)
	p.old.add(next.old)
	p.routes = joinCells(p.routes, next.routes)
	p.instances = joinCells(p.instances, next.instances)
}

// maxCells bounds a period whose routes or instances keep changing their names.
const maxCells = 4 * picture.MaxParts

func joinCells[Key comparable](cells, more []cell[Key]) []cell[Key] {
	places := make(map[Key]int, len(cells))
	for i, c := range cells {
		places[c.key] = i
	}
	for _, c := range more {
		i, isKnown := places[c.key]
		if !isKnown && len(cells) == maxCells {
			continue
		}
		if !isKnown {
			i = len(cells)
			places[c.key] = i
			cells = append(cells, cell[Key]{key: c.key})
		}
		cells[i].add(c.tally)
	}
	return cells
}

// place picks some requests of a period.
type place func(*period) tally

func ofWhole(p *period) tally   { return p.whole }
func ofVersion(p *period) tally { return p.version }
func ofOld(p *period) tally     { return p.old }

func ofRoute(r route) place {
	return func(p *period) tally { return sumCells(p.routes, func(key route) bool { return key == r }) }
}

func ofInstances(is func(*instance) bool) place {
	return func(p *period) tally { return sumCells(p.instances, is) }
}

func sumCells[Key comparable](cells []cell[Key], is func(Key) bool) (sum tally) {
	for i := range cells {
		if is(cells[i].key) {
			sum.add(cells[i].tally)
		}
	}
	return sum
}

// periods are in order.
type periods []*period

func (ps periods) end() time.Time { return ps[len(ps)-1].to }

func (ps periods) span() (sum time.Duration) {
	for _, p := range ps {
		sum += p.to.Sub(p.from)
	}
	return sum
}

// first returns the fewest at the beginning that last so long, or all.
func (ps periods) first(span time.Duration) periods {
	for i, p := range ps {
		if p.to.Sub(ps[0].from) >= span {
			return ps[:i+1]
		}
	}
	return ps
}

// last is like first.
func (ps periods) last(span time.Duration) periods {
	for i, p := range slices.Backward(ps) {
		if ps.end().Sub(p.from) >= span {
			return ps[i:]
		}
	}
	return ps
}

func (ps periods) sum(of place) (sum tally) {
	for _, p := range ps {
		sum.add(of(p))
	}
	return sum
}

func (ps periods) points(m measure, of place) Points {
	all := make(Points, len(ps))
	for i, p := range ps {
		all[i] = Point{m(of(p)), p.to.Sub(p.from)}
	}
	return all
}

// served leaves out the periods before the first request and after the last.
func (ps periods) served(of place) periods {
	for len(ps) > 0 && of(ps[0]).requests() == 0 {
		ps = ps[1:]
	}
	for len(ps) > 0 && of(ps[len(ps)-1]).requests() == 0 {
		ps = ps[:len(ps)-1]
	}
	return ps
}
