package course

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// A period has a single step for stepMinutes, and a minute for fineMinutes or while a rule sees a regression. Then it has coarseMinutes.
	stepMinutes, fineMinutes, coarseMinutes = 2, 6, 5
	// troubledStepMinutes keep the steps in which trouble began until a test has proven it.
	troubledStepMinutes = 6
	// maxPeriods are more than two hours of trouble. Beyond them, the shortest old ones are joined.
	maxPeriods = 160
)

// Book is one deployment's. Call Learn once, and then Add at each evaluation.
type Book struct {
	interval, minute time.Duration
	edges            []float64 // of all tallies
	fleet            fleet
	past             past
	// periods follow each other from the deployment on.
	periods   periods
	controls  map[string]*controlLog // by key
	isOfProxy bool
	standby   []string // the IDs of the idle slot's shares, as last seen without a control
}

// Config says what a Book is about.
type Config struct {
	Deployment rules.Deployment
	Interval   time.Duration
	Minute     time.Duration // that of Release
	// IsOfProxy says that the instances which count the requests aren't the service's own.
	IsOfProxy bool
}

// NewBook returns an empty one.
func NewBook(c Config) *Book {
	return &Book{interval: c.Interval, minute: c.Minute, fleet: newFleet(c), isOfProxy: c.IsOfProxy}
}

// Add takes each step once, however often it is called. isTroubled says that some rule doubts the version, so that its details will be needed.
func (b *Book) Add(step *picture.Step, isTroubled bool) {
	if len(b.periods) > 0 && !step.At.After(b.periods.end()) {
		return
	}
	old := step.Control(b.fleet.control)
	if old.Requests() == 0 {
		old = &step.Others
	}
	b.noteStandby(step)
	b.fleet.follow(step, step.At.Add(-b.interval))
	b.periods = append(b.periods, b.newPeriod(step, old))
	b.condense(isTroubled)
}

func (b *Book) newPeriod(step *picture.Step, old *picture.Traffic) *period {
	if b.edges == nil {
		b.edges = step.Whole.Durations.Buckets.Edges()
	}
	p := &period{from: step.At.Add(-b.interval), to: step.At}
	p.whole, p.version, p.old = b.tallyTraffic(&step.Whole), b.tallyTraffic(&step.Version), b.tallyTraffic(old)
	b.addRoutes(p, &step.Version, false)
	b.addRoutes(p, old, true)
	for i := range step.Fleet.Shares {
		if share := &step.Fleet.Shares[i]; share.IsVersion && share.Requests() > 0 {
			p.instances = append(p.instances, cell[*instance]{b.fleet.Find(share.ID), b.tally(&share.Counts)})
		}
	}
	return p
}

func (b *Book) addRoutes(p *period, t *picture.Traffic, isOld bool) {
	var cells []cell[route]
	for _, m := range []picture.Measure{picture.Errors, picture.MeanDuration} {
		for name, part := range t.Split(m, picture.ByRoute).Parts {
			cells = append(cells, cell[route]{route{name, isOld}, b.tally(&part.Counts)})
		}
	}
	p.routes = joinCells(p.routes, cells)
}

// condense joins periods as they get older.
func (b *Book) condense(isTroubled bool) {
	now, kept := b.periods.end(), b.periods[:0]
	for _, p := range b.periods {
		age := now.Sub(p.to)
		p.isTroubled = p.isTroubled || isTroubled && age < fineMinutes*b.minute
		if len(kept) > 0 && b.mayJoin(kept[len(kept)-1], p, age) {
			kept[len(kept)-1].join(p)
		} else {
			kept = append(kept, p)
		}
	}
	clear(b.periods[len(kept):])
	b.periods = kept
	if len(kept) > maxPeriods {
		b.joinShortest(maxPeriods / 2)
	}
}

func (b *Book) mayJoin(first, second *period, age time.Duration) bool {
	isTroubled, span := first.isTroubled || second.isTroubled, second.to.Sub(first.from)
	switch {
	case age < stepMinutes*b.minute, isTroubled && age < troubledStepMinutes*b.minute:
		return span <= b.minute/4
	case isTroubled && isOnset(first.whole, second.whole): // or what came first would be lost
		return false
	case isTroubled, age < fineMinutes*b.minute:
		return span <= b.minute
	}
	return span <= coarseMinutes*b.minute
}

func (b *Book) joinShortest(among int) {
	shortest := 0
	for i := range among {
		if b.periods[i:i+2].span() < b.periods[shortest:shortest+2].span() {
			shortest = i
		}
	}
	b.periods[shortest].join(b.periods[shortest+1])
	b.periods = slices.Delete(b.periods, shortest+1, shortest+2)
}

// FirstStartAt is that of its Rollout.
func (b *Book) FirstStartAt() time.Time { return b.fleet.Rollout.FirstStartAt }
