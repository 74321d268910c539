package course

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// nowMinutes of an episode say how bad it is, or more if they have fewer than nowEvents.
	nowMinutes, nowEvents = 2, 40
	// fadeMinutes before the last one show whether trouble fades.
	fadeMinutes = 3
	// likeShare of its present part of the work must a version have had for a time to count as clean.
	likeShare = 0.6
)

// view is a Book as one claim sees it.
type view struct {
	*Book
	kind    picture.Measure
	measure measure
	usual   float64
	// claimed are the requests that the claim is about, and old the same of the old version.
	claimed, old place
	isPart       bool

	episode
	// trouble has the periods of the episode, and now its last ones.
	trouble, now periods
}

// Testify takes the measure of a claim about errors, refusals or durations everywhere. It keeps the claim's Usual, if that is known.
// A route is named as in the picture; empty: the claim is about all requests.
func (b *Book) Testify(c *Account, routeName string) {
	v := b.newView(c, routeName)
	if v == nil {
		return
	}
	s := Series{v.kind, v.usual, b.minute, b.periods.points(v.measure, v.claimed)}
	episodes := s.withoutBlips(s.findEpisodes())
	isClear := len(episodes) > 0
	if !isClear { // it is slight, so it took all the time to prove
		episodes = []episode{{0, len(s.Points), s.scaleOf(s.Points.Sum().Level)}}
	}
	v.episode = episodes[0]
	v.trouble = b.periods[v.begin:v.end]
	v.now = v.lastMinutes(v.trouble, v.claimed)

	c.Usual, c.Now = v.usual, v.measure(v.now.sum(v.claimed))
	c.LacksUsual = v.usual == 0 && v.measure(v.claimed(&b.past.usual)).Count == 0
	c.Since = slices.MaxFunc([]time.Time{v.trouble[0].from, c.Release.DeployedAt}, time.Time.Compare)
	isSlowByWord := v.kind == picture.SlowRequests && c.Edge == picture.UnnamedEdge
	if v.kind.IsOfDurations() && !isSlowByWord {
		v.addDelay(c)
	}
	c.Course = v.describeCourse(episodes[1:], c.Release.Rollout)
	c.Course.IsClear = isClear
	c.Start = v.describeStart(c)
	c.Before.Level, c.Before.Outage = v.findBefore(c.Scale()), v.describeOutage()
	c.Before.Steady, c.Before.WasGrowing = v.findTrendBefore()
	if c.Incident.IsOpen() {
		c.Before.OfTarget = v.measure(v.claimed(&b.past.beforeIncident))
	}
	c.Instances = v.listInstances()
	v.describeOld(c)
	c.Old.FailsRequests = v.kind != picture.Errors && failures(v.trouble.sum(ofOld)).Mean() >= TroubledShare/2
	v.describeControl(c, episodes[1:])
	c.Load = v.describeLoad(c.Release.Controls)
}

// newView returns nil if the book lacks the claim's measure.
func (b *Book) newView(c *Account, routeName string) *view {
	v := &view{Book: b, kind: c.Measure, claimed: ofVersion, old: ofOld, isPart: routeName != ""}
	edge := slices.IndexFunc(b.edges, func(edge float64) bool { return edge > c.Edge || picture.IsSameEdge(edge, c.Edge) })
	switch {
	case c.Measure == picture.Errors:
		v.measure = failures
	case c.Measure == picture.Rejections:
		v.measure = refusals
	case c.Measure == picture.MeanDuration:
		v.measure = meanDuration
	case c.Measure == picture.SlowRequests && edge >= 0:
		v.measure = aboveEdge(edge)
	default:
		return nil
	}
	if v.isPart {
		v.claimed, v.old = ofRoute(route{routeName, false}), ofRoute(route{routeName, true})
	}
	v.usual = cmp.Or(c.Usual, v.measure(v.claimed(&b.past.usual)).Mean())
	if v.measure(b.periods.sum(v.claimed)).Sum <= 0 {
		return nil
	}
	return v
}

// lastMinutes returns enough of the last periods to tell how bad the trouble is in a place.
func (v *view) lastMinutes(ps periods, of place) periods {
	for span := nowMinutes * v.minute; ; span *= 2 {
		last := ps.last(span)
		events := v.measure(last.sum(of)).Count
		if v.kind != picture.MeanDuration {
			events *= v.scale.Trouble
		}
		if events >= nowEvents || len(last) == len(ps) {
			return last
		}
	}
}

// beganAtOnce allows for first scrapes that have too few requests to show the trouble.
func (v *view) beganAtOnce(e episode) bool {
	isBlurred := v.periods[e.begin:e.begin+1].span() > max(v.minute, v.interval) // it may have begun anywhere in that period
	before, of := v.periods[:e.begin].served(v.ofNew()), v.ofNew()
	if v.isPart {
		of = v.claimed
	}
	return !isBlurred && before.span() < v.minute/2 && !e.scale.IsFine(v.measure(before.sum(of)))
}

func (v *view) describeCourse(before []episode, rollout rules.Rollout) (c Course) {
	if v.hasEnded() {
		c.EndedAt = v.trouble.end()
	}
	first := v.episode
	for _, earlier := range before {
		if earlier.scale.Trouble < v.scale.At(TroubledPart) {
			break
		}
		c.Clean = max(c.Clean, v.timeClean(v.periods[earlier.end:first.begin], rollout))
		c.Returns++
		first = earlier
	}
	c.FirstAt = v.periods[first.begin].from
	c.BeganAtOnce = v.beganAtOnce(first)
	for _, earlier := range before {
		if v.periods[:earlier.begin].served(v.ofNew()).span() <= v.minute {
			c.FirstStart = v.periods[earlier.begin:earlier.end].span()
		}
	}
	c.Clean = max(c.Clean, v.timeClean(v.periods[:first.begin], rollout))
	v.addFading(&c)
	return c
}

// hasEnded waits a minute, or until all instances were scraped again.
func (v *view) hasEnded() bool {
	after := v.periods[v.end:]
	areAllSeen := after.span() >= v.minute/4 && len(after.sumByInstance()) >= len(v.now.sumByInstance())
	return (areAllSeen || after.span() >= v.minute) && v.scale.IsFine(v.measure(after.sum(v.claimed)))
}

// timeClean returns for how long the version did well in these periods, with about the part of the work that it had at the onset.
func (v *view) timeClean(ps periods, rollout rules.Rollout) time.Duration {
	worker := v.ofNew()
	share := func(ps periods) float64 {
		return picture.Level{Sum: ps.sum(worker).requests(), Count: ps.sum(ofWhole).requests()}.Mean()
	}
	least := likeShare * share(v.trouble.first(v.minute))
	isKnownToServe := v.past.labelsTell || v.fleet.isSplit()
	from := slices.IndexFunc(ps, func(p *period) bool {
		return worker(p).requests() > 0 && share(periods{p}) >= least && (isKnownToServe || rollout.HasEndedBy(p.to))
	})
	if from < 0 || !v.scale.IsFine(v.measure(ps[from:].sum(v.claimed))) {
		return 0
	}
	return ps[from:].span()
}

// ofNew returns the requests of the instances that have the version.
func (v *view) ofNew() place {
	if v.fleet.isSplit() {
		return ofInstances(v.fleet.isNew)
	}
	return ofVersion
}

// addFading prefers the mean, because all requests stay above an edge until a slow start is nearly over.
func (v *view) addFading(c *Course) {
	since := v.periods[v.begin:]
	latest := since.last(v.minute)
	earlier := since[:len(since)-len(latest)].last(fadeMinutes * v.minute)
	by, of := v.measure, v.claimed
	if !v.isPart {
		of = v.ofNew()
	}
	c.FadingBy, c.FadesTo = v.kind, v.usual
	if usual := meanDuration(v.claimed(&v.past.usual)); v.kind == picture.SlowRequests && usual.Count > 0 {
		by = meanDuration
		c.FadingBy, c.FadesTo = picture.MeanDuration, usual.Mean()
	}
	c.Latest, c.Earlier = by(latest.sum(of)), by(earlier.sum(of))
	life := v.periods.served(of)
	c.Opening = by(life.first(min(nowMinutes*v.minute, life.span()/2)).sum(of))
	v.fitLines(c, life, by, of)
}

// describeStart takes it for a start if a proxy has reached no backend since the deployment.
func (v *view) describeStart(c *Account) Start {
	all := v.trouble.sum(ofWhole)
	// Without a label, the good answers of the first minutes may be the old version's.
	hasNotServed := c.CameWithVersion() || !v.past.labelsTell && c.Course.Clean < nowMinutes*v.minute
	isGap := all.unavailable >= NearlyAll*all.failed && v.scale.Trouble >= NearlyAll && failures(all).Mean() >= NearlyAll*failures(v.trouble.sum(ofVersion)).Mean()
	if v.kind != picture.Errors || v.isPart || !isGap || !hasNotServed || c.Course.Returns > 0 {
		return Start{}
	}
	return Start{IsPending: true, Served: NoneServed, UsualGap: v.past.usualGap}
}

// findBefore returns the last minutes that were surely without the version, as few as tell whether they had the trouble.
// If it came and went in them, they are its last time. One blip that has ended counts for nothing.
func (v *view) findBefore(scale Scale) picture.Level {
	stretches := v.listStretchesBefore(scale)
	var episodes []picture.Level
	for i, l := range stretches {
		if scale.Suffers(l) && (i == 0 || !scale.Suffers(stretches[i-1])) {
			episodes = append(episodes, l)
		}
	}
	if len(episodes) > 1 {
		return episodes[0]
	}
	return cmp.Or(stretches...)
}

// findTrendBefore returns the later half of the last minutes without the version, and whether it had more than the earlier one.
func (v *view) findTrendBefore() (late picture.Level, wasGrowing bool) {
	all := v.listPeriodsBefore()
	late, both := v.measure(all.last(all.span()/2).sum(v.claimed)), v.measure(all.sum(v.claimed))
	early := picture.Level{Sum: both.Sum - late.Sum, Count: both.Count - late.Count}
	return late, early.Count <= 0 || RankOf(v.kind, late, early) < Even
}

// listPeriodsBefore returns those that were surely without the version.
func (b *Book) listPeriodsBefore() periods {
	end := b.fleet.Rollout.From
	if b.fleet.isSplit() {
		end = b.fleet.firstStartAt
	}
	if o := b.past.outage; o.HasEnded && end.Before(o.To.Add(time.Minute)) { // whichever version served then, the trouble had stopped
		end = o.To.Add(time.Minute)
	}
	return slices.DeleteFunc(slices.Clone(b.past.before), func(p *period) bool { return !b.past.labelsTell && p.to.After(end) })
}

// listStretchesBefore returns the latest first. Each but the earliest is clearly with the trouble, or without it.
func (v *view) listStretchesBefore(scale Scale) (all []picture.Level) {
	// The last requests of instances that end may fail, and say little.
	enough := flowOf(v.past.before).Rate() * v.minute.Seconds() / 4
	var l picture.Level
	served := 0.0
	for _, p := range slices.Backward(v.listPeriodsBefore()) {
		l = l.Plus(v.measure(v.claimed(p)))
		served += p.version.requests()
		if served >= enough && (scale.Suffers(l) || scale.IsFine(l)) {
			all = append(all, l)
			l, served = picture.Level{}, 0
		}
	}
	return append(all, l)
}
