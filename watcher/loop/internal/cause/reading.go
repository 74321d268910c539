package cause

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// Onsets within sharedSteps share a reading, which begins lookbackSteps earlier.
	sharedSteps, lookbackSteps = 5 * course.StepsPerMinute, 18 * course.StepsPerMinute
	// A reading keeps its firstSteps and its lastSteps, however long the trouble lasts.
	firstSteps, lastSteps = lookbackSteps + 2*sharedSteps, 15 * course.StepsPerMinute
	// maxReadingTime keeps a slow Prometheus from delaying rollbacks.
	maxReadingTime = 5 * time.Second
	// maxReadings is the limit for those of dependencies, and again for the others. Beyond it, only watches tell of trouble.
	maxReadings = 200
	// keptIntervals is how long a reading outlives its last breach.
	keptIntervals = 8
)

// topic is what breaches must have in common to share a reading.
type topic struct {
	schedule
	dependency string // empty: a sample of all services, by measure
	measure    picture.Measure
	edge       float64
	from       time.Time
	step       time.Duration
}

// reading follows some services from before an onset. It asks for each step once.
type reading struct {
	topic
	findings
	parts     []*readingPart // they belong to the query's goroutine while it runs
	isRunning bool
	triedAt   time.Time // the last evaluated instant
}

type findings struct {
	troubles      []guard.Neighbor
	known         map[symptom]bool
	wasServerAway bool
}

type symptom struct {
	service string
	measure picture.Measure
}

// readingPart is one query.
type readingPart struct {
	rates  read.Rates
	tracks []course.Track
	until  time.Time
	failed rules.QueryResult
}

var measuresOfSources = map[picture.Measure][]picture.Measure{
	picture.Errors:       {picture.Errors, picture.MissingRequests, picture.Rejections},
	picture.MeanDuration: {picture.SlowRequests, picture.MeanDuration},
	picture.InstancesUp:  {picture.InstancesDown},
}

func (r *reading) addService(service string, sources []*read.NeighborSource) {
	for _, source := range sources {
		for _, m := range measuresOfSources[source.Measure] {
			t := course.Track{Service: service, Measure: m, Step: r.step}
			if m == picture.SlowRequests {
				t.Edge = r.edge
			}
			isWanted := r.dependency != "" || m == r.measure || m == picture.Errors && r.measure.IsOfDurations() // see isRecovery
			if isWanted && (m != picture.SlowRequests || t.Edge > 0) {
				r.addTrack(source, t)
			}
		}
	}
}

func (r *reading) addTrack(source *read.NeighborSource, t course.Track) {
	if t.Measure == picture.Rejections {
		source = source.OfRefusals()
	}
	if source == nil {
		return
	}
	for _, p := range r.parts {
		isAdded := p.rates.Add(source, t.Edge)
		if isAdded {
			p.tracks = append(p.tracks, t)
			return
		}
	}
	p := &readingPart{tracks: []course.Track{t}, until: r.from}
	p.rates.Add(source, t.Edge)
	r.parts = append(r.parts, p)
}

// advance reads up to an instant in the background, and then goes on with the lanes that wait.
func (f *Finder) advance(r *reading, at time.Time) {
	if r.isRunning || !r.triedAt.Before(at) {
		return
	}
	if r.parts == nil {
		r.triedAt = at
		return
	}
	r.isRunning = true
	f.Loop.Go(func() {
		var querying sync.WaitGroup
		for _, p := range r.parts {
			querying.Go(func() { f.readPart(r.topic, p, at) })
		}
		querying.Wait()
		found := r.findTroubles()
		f.Loop.Send(func(ctx context.Context) {
			r.isRunning, r.triedAt, r.findings = false, at, found
			f.Rounds.Resume(ctx)
		})
	})
}

func (f *Finder) readPart(t topic, p *readingPart, at time.Time) {
	p.failed = rules.QueryResult{}
	for _, b := range t.listBatches(p.until, at) {
		for i, result := range f.Queries.Run(b, []rules.Query{p.rates.Query}, make(chan struct{}, 1))[0] {
			if result.Err != nil {
				f.Loop.Log.Warn("the other services couldn't be compared, so only other watches can show a shared outage", "err", result.Err)
				p.failed = result
				return
			}
			p.add(b.From.Add(time.Duration(i)*t.step), result.Samples)
		}
	}
}

// listBatches returns the missing steps that a reading would keep.
func (t topic) listBatches(until, at time.Time) (all []evaluate.Batch) {
	endOfFirst, beginOfLast := t.from.Add(firstSteps*t.step), at.Add(-lastSteps*t.step)
	spans := []rules.TimeRange{{From: until, To: at}}
	if beginOfLast.After(endOfFirst) && beginOfLast.After(until) {
		spans = []rules.TimeRange{{From: until, To: endOfFirst}, {From: beginOfLast, To: at}}
	}
	for _, s := range spans {
		b := evaluate.Batch{From: s.To.Add(t.step - s.To.Sub(s.From).Truncate(t.step)), To: s.To, Timeout: min(t.interval, maxReadingTime)}
		if b.From.Before(b.To) {
			b.Step = t.step
		}
		if !b.From.After(b.To) {
			all = append(all, b)
		}
	}
	return all
}

func (p *readingPart) add(at time.Time, samples []rules.Sample) {
	p.until = at
	for i, rate := range p.rates.Read(samples) {
		t, level := &p.tracks[i], picture.Level{Sum: rate.Sum, Count: rate.Count}
		if t.Measure != picture.InstancesDown {
			level = picture.Level{Sum: rate.Sum * t.Step.Seconds(), Count: rate.Count * t.Step.Seconds()}
		}
		if rate.Edge > 0 {
			t.Edge = rate.Edge
		}
		t.Add(at, level)
		t.Keep(firstSteps, lastSteps)
	}
}

func (r *reading) findTroubles() findings {
	found, failures := findings{known: map[symptom]bool{}}, map[string]*course.Track{}
	for _, p := range r.parts {
		found.wasServerAway = found.wasServerAway || evaluate.IsServerAway(p.failed)
		for _, t := range p.tracks {
			if t.Measure == picture.Errors {
				failures[t.Service] = &t
			}
			if r.dependency == "" && t.Measure != r.measure {
				continue
			}
			found.troubles = append(found.troubles, guard.NeighborsOf(&t)...)
			if t.IsKnown() && p.failed.Err == nil {
				found.known[symptom{t.Service, t.Measure}] = true
			}
		}
	}
	found.troubles = slices.DeleteFunc(found.troubles, func(n guard.Neighbor) bool { return isRecovery(n, failures[n.Name]) })
	return found
}

// isRecovery is true for requests that take their time again, because they no longer fail at once. The track may be nil.
func isRecovery(n guard.Neighbor, failures *course.Track) bool {
	return n.Measure.IsOfDurations() && failures != nil && failures.FallAt(n.Since) >= course.TroubledShare
}
