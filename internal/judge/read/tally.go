package read

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// tally adds a table's increases to the step.
func (s *stream) tally(t *table) {
	if t.isSplit && t.samples >= maxListed {
		t.err = picture.ErrTooManyParts
	}
	if t.err != nil {
		s.failTable(t, cmp.Or(t.group, s.wanted), t.err)
		return
	}
	for _, tr := range t.order {
		o, in := tr.owner, t.group
		if in == 0 {
			in = s.groupsOf(o.place)
		}
		if tr.isPresent && (t.subject != aboutBuckets && t.subject != aboutSums || !s.hasNative[o.id]) {
			s.tallyTrack(t, tr, in)
		}
		if o.err != nil {
			s.failTable(t, in, o.err)
		}
	}
	for _, o := range t.owners {
		if o.movement != grew {
			o.falls++
		}
	}
}

var errNewResolution = rules.NewQueryError(rules.QueryResultNotANumber, "the histogram changed its resolution")

func (s *stream) tallyTrack(t *table, tr *track, in groups) {
	o, counts := tr.owner, &s.scratch
	o.err = cmp.Or(o.err, tr.fill(counts, s.unitsPerSecond()))
	if t.subject == aboutAnswers && s.Failures.areApart() {
		counts.Answers.All += counts.Answers.Failed
		counts.Answers.HasSeries = true
	}
	if t.subject == aboutNative {
		s.noteNative(o, counts.Durations.Buckets)
	}
	if !t.isLive(o) && counts.Requests() == 0 {
		counts.Answers.HasSeries, counts.Durations.HasSeries = false, false
	}
	if t.subject == aboutCallers && s.lacksVersion(o) && !s.isProbe(t, tr) {
		s.now.Unattributed += counts.Answers.FailedAtCallers
		in &= whole
	}
	for g := range in.each {
		switch traffic := g.in(s.now); {
		case s.isProbe(t, tr):
			traffic.Probes.Add(counts.Answers)
			continue
		case !t.isSplit:
			traffic.Add(counts)
			if t.detail == bySeries {
				traffic.Rejections = addStatus(traffic.Rejections, tr.class.status, counts.Answers.Rejected)
			}
		}
		if s.divided.has(g) {
			addToParts(splitsOf(g.in(s.now), t.subject), tr.class, counts)
		}
	}
	if t.isSplit || t.subject == aboutCallers {
		return
	}
	if s.readsShares && t.detail != summed && !s.isProbe(t, tr) {
		s.addShare(o, in, counts)
	}
	if t.isLive(o) && (t.subject == aboutAnswers || s.Requests == nil) {
		s.noteLife(t, tr, in, counts.Requests())
	}
}

func (s *stream) noteNative(o *owner, b picture.Buckets) {
	if s.hasNative == nil {
		s.hasNative = map[string]bool{}
	}
	s.hasNative[o.id] = true
	if slices.ContainsFunc(b.Counts, func(n float64) bool { return n < -0.5 }) {
		o.err = errNewResolution
	}
}

// noteLife records what a track tells about its instance, and about the age of samples.
func (s *stream) noteLife(t *table, tr *track, in groups, served float64) {
	o := tr.owner
	var age time.Duration
	if t.hasStamps {
		age = time.Duration((unixSeconds(s.at.Add(-s.shift)) - max(o.stamp, o.newStamp)) * float64(time.Second))
	}
	if s.MaxSampleAge == 0 || age < s.MaxSampleAge {
		for g := range in.each {
			g.in(s.now).IsScraped = true
		}
	}
	if served > 0 && o.newStamp > o.stamp && age > t.elapsed {
		s.late = append(s.late, lateRequests{age - t.elapsed, served})
	}
	s.now.Skipped += tr.skipped
	if !s.readsInstances || t.detail == summed || tr.isRenamed {
		return
	}
	i := s.sight(o.instance)
	i.hasSeries = true
	i.hasOldSeries = i.hasOldSeries || !o.isNew
	i.IsSelected = i.IsSelected || in.has(version)
	i.total += tr.total()
	i.stamp = max(i.stamp, o.newStamp)
	i.isBehind = i.isBehind || o.isBehind()
	// A sum by instance also shrinks when series expire.
	i.hasSeriesFallen = i.hasSeriesFallen || o.movement == wasReset || o.movement == shrank && t.detail == bySeries
	i.Served += served
	if !s.isProbe(t, tr) {
		i.CountsUsers = true
		i.ofUsers += served
	}
}

type splits map[picture.Division]*picture.Split

func splitsOf(t *picture.Traffic, about subject) *splits {
	if about == aboutAnswers {
		return (*splits)(&t.AnswersBy)
	}
	return (*splits)(&t.DurationsBy)
}

func (all *splits) find(d picture.Division) *picture.Split {
	if *all == nil {
		*all = splits{}
	}
	if (*all)[d] == nil {
		(*all)[d] = &picture.Split{Parts: map[string]*picture.Part{}}
	}
	return (*all)[d]
}

func addToParts(all *splits, c *class, counts *picture.Counts) {
	if len(c.parts) == 0 || counts.Requests()+counts.Answers.Failed+counts.Answers.Rejected == 0 {
		return
	}
	for _, named := range c.parts {
		split := all.find(named.division)
		if split.Parts[named.name] == nil && len(split.Parts) == picture.MaxParts {
			*split = picture.Split{Err: picture.ErrTooManyParts}
		}
		if split.Err != nil {
			continue
		}
		if split.Parts[named.name] == nil {
			split.Parts[named.name] = &picture.Part{Labels: named.labels}
		}
		part := split.Parts[named.name]
		part.Add(counts)
		part.Failures = addStatus(part.Failures, c.status, counts.Answers.Failed)
		part.Rejections = addStatus(part.Rejections, c.status, counts.Answers.Rejected)
	}
}

func addStatus(counts map[picture.Status]float64, status picture.Status, more float64) map[picture.Status]float64 {
	if more <= 0 {
		return counts
	}
	if counts == nil {
		counts = map[picture.Status]float64{}
	}
	counts[status] += more
	return counts
}

// failTable marks what a table would have told about these groups as unknown.
func (s *stream) failTable(t *table, in groups, err error) {
	for g := range in.each {
		switch traffic := g.in(s.now); {
		case t.isSplit:
			*splitsOf(traffic, t.subject).find(t.division) = picture.Split{Err: err}
		case t.subject == aboutAnswers:
			traffic.AnswersErr = err
		case t.subject == aboutCallers:
			traffic.FailuresErr = err
		case t.subject == aboutBuckets:
			traffic.BucketsErr = err
		case t.subject == aboutSums:
			traffic.MeanErr = err
		case s.layout.isNative || len(t.order) > 0:
			traffic.BucketsErr, traffic.MeanErr = err, err
		}
	}
}

// addErrors adds those of the queries that fill no table.
func (s *stream) addErrors() {
	ofVersion := cmp.Or(s.versionErr, s.errs[topic{subject: aboutMembers, group: version}])
	fail(&s.now.Version, ofVersion)
	fail(&s.now.Others, ofVersion)
	fail(&s.now.Previous, cmp.Or(s.errs[topic{subject: aboutMembers, group: previous}], ofVersion))
	f := &s.now.Fleet
	f.Err = cmp.Or(s.errs[topic{subject: aboutTargets}], s.errs[topic{subject: aboutAnswers}], ofVersion)
	f.UsageErr = s.errs[topic{subject: aboutUsage}]
	s.now.Proxy.Err = cmp.Or(s.errs[topic{subject: aboutProxy}], s.errs[topic{subject: aboutPods}])
}

func fail(t *picture.Traffic, err error) {
	if err != nil {
		*t = picture.Traffic{AnswersErr: err, BucketsErr: err, MeanErr: err}
	}
}

// maxLateShare of the requests may be later than a step says, because waiting for them delays all others.
const maxLateShare = 0.01

type lateRequests struct {
	lateness time.Duration
	count    float64
}

func (s *stream) addLateness() {
	slices.SortFunc(s.late, func(a, b lateRequests) int { return cmp.Compare(b.lateness, a.lateness) })
	count := 0.0
	for _, late := range s.late {
		count += late.count
		if count > maxLateShare*s.now.Whole.Requests() {
			s.now.Lateness = late.lateness
			return
		}
	}
}
