// Package oncall knows who is on call.
package oncall

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	onCallPollInterval = time.Minute
	// maxOnCallAge is how old the last response may be. After that, the people named in the plan
	// are asked.
	maxOnCallAge = 5 * time.Minute
	// unusedScheduleTTL is how long a schedule is polled after the last plan or watch used it.
	unusedScheduleTTL        = 10 * time.Minute
	maxConcurrentOnCallPolls = 4
	// maxWaitForFirstOnCallPoll limits how long a new leader waits for the first responses.
	maxWaitForFirstOnCallPoll = 5 * time.Second
)

// Source is the configuration of the moment.
type Source interface {
	FetchOnCall(ctx context.Context, schedule string) ([]pagerduty.OnCallUser, error)
	ListPlansWithSchedules() []rules.Plan
	People() authority.PeopleDirectory
}

// Tracker polls who is on call in the schedules of all plans and open watches, so that the
// loop never waits for PagerDuty.
type Tracker struct {
	source  Source
	failing *prometheus.GaugeVec // by schedule
	log     *slog.Logger

	pollRequestedCh chan struct{} // poll now
	firstPollDoneCh chan struct{} // closed after the first round

	mu                   sync.Mutex
	scheduleStates       map[string]*scheduleState   // by schedule, such as pagerduty:PABC
	jitteredPollInterval *backoff.ExponentialBackOff // after a success
}

type scheduleState struct {
	onCallUsers   []pagerduty.OnCallUser
	lastSuccessAt time.Time // zero: never
	lastErr       error     // of the last poll
	lastUsedAt    time.Time // when a plan or watch last needed it
	nextPollAt    time.Time
	retryBackoff  *backoff.ExponentialBackOff // after an error
}

// New returns a tracker that knows no one until it runs.
func New(source Source, failing *prometheus.GaugeVec, log *slog.Logger) *Tracker {
	return &Tracker{
		source: source, failing: failing, log: log,
		pollRequestedCh: make(chan struct{}, 1), firstPollDoneCh: make(chan struct{}), scheduleStates: map[string]*scheduleState{},
		jitteredPollInterval: backoff.NewExponentialBackOff(backoff.WithInitialInterval(onCallPollInterval), backoff.WithMaxInterval(onCallPollInterval), backoff.WithRandomizationFactor(0.1), backoff.WithMaxElapsedTime(0)),
	}
}

// Run polls until ctx ends.
func (r *Tracker) Run(ctx context.Context) error {
	r.pollDueSchedules(ctx)
	close(r.firstPollDoneCh)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Until(r.nextPollTime())):
		case <-r.pollRequestedCh:
		}
		r.pollDueSchedules(ctx)
	}
}

// AwaitFirstPoll gives up after a few seconds.
func (r *Tracker) AwaitFirstPoll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxWaitForFirstOnCallPoll)
	defer cancel()
	select {
	case <-r.firstPollDoneCh:
	case <-ctx.Done():
	}
}

// PollAll polls every schedule at once, because plans or credentials have changed.
func (r *Tracker) PollAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.scheduleStates {
		d.nextPollAt = time.Time{}
		d.retryBackoff.Reset()
	}
	r.requestPoll()
}

func (r *Tracker) requestPoll() {
	select {
	case r.pollRequestedCh <- struct{}{}:
	default: // already requested
	}
}

func (r *Tracker) pollDueSchedules(ctx context.Context) {
	var asking errgroup.Group
	asking.SetLimit(maxConcurrentOnCallPolls)
	for _, schedule := range r.updateSchedulesFromPlansAndListDue(time.Now()) {
		asking.Go(func() error {
			people, err := r.source.FetchOnCall(ctx, schedule)
			if ctx.Err() == nil {
				r.recordPollResult(schedule, people, err, time.Now())
			}
			return nil
		})
	}
	_ = asking.Wait() // errors are kept per schedule
}

// updateSchedulesFromPlansAndListDue adds the schedules of the active plans, deletes unused ones, and
// returns those that are due.
func (r *Tracker) updateSchedulesFromPlansAndListDue(now time.Time) (schedules []string) {
	plans := r.source.ListPlansWithSchedules()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, plan := range plans {
		for _, schedule := range plan.OnCallScheduleByGroup {
			r.getOrCreateScheduleAndMarkUsed(schedule, now)
		}
	}
	maps.DeleteFunc(r.scheduleStates, func(schedule string, d *scheduleState) bool {
		forgotten := now.Sub(d.lastUsedAt) > unusedScheduleTTL
		if forgotten {
			r.failing.DeleteLabelValues(schedule)
		}
		return forgotten
	})
	for schedule, d := range r.scheduleStates {
		if !d.nextPollAt.After(now) {
			schedules = append(schedules, schedule)
		}
	}
	slices.Sort(schedules)
	return schedules
}

// getOrCreateScheduleAndMarkUsed returns what is known about a schedule, and remembers when it was last used.
func (r *Tracker) getOrCreateScheduleAndMarkUsed(schedule string, now time.Time) (d *scheduleState, isNew bool) {
	d, known := r.scheduleStates[schedule]
	if !known {
		d = &scheduleState{retryBackoff: backoff.NewExponentialBackOff(backoff.WithInitialInterval(5*time.Second), backoff.WithMaxInterval(onCallPollInterval), backoff.WithMaxElapsedTime(0))}
		r.scheduleStates[schedule] = d
	}
	d.lastUsedAt = now
	return d, !known
}

// nextPollTime returns when the next schedule is due, at the latest after one interval.
func (r *Tracker) nextPollTime() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := time.Now().Add(onCallPollInterval)
	for _, d := range r.scheduleStates {
		if d.nextPollAt.Before(next) {
			next = d.nextPollAt
		}
	}
	return next
}

// recordPollResult stores a result and logs changes.
func (r *Tracker) recordPollResult(schedule string, people []pagerduty.OnCallUser, err error, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d, known := r.scheduleStates[schedule]
	if !known {
		return
	}
	log, before := r.log.With("schedule", schedule), *d
	d.lastErr = err
	if err != nil {
		r.failing.WithLabelValues(schedule).Set(1)
		pause := d.retryBackoff.NextBackOff()
		if classed, ok := errors.AsType[*actions.Error](err); ok {
			pause = max(pause, classed.RetryAfter)
		}
		d.nextPollAt = now.Add(pause)
		if before.lastErr == nil {
			log.Warn("reading the on-call schedule failed", "err", err, "retry_in", pause)
		}
		return
	}
	r.failing.WithLabelValues(schedule).Set(0)
	d.retryBackoff.Reset()
	d.onCallUsers, d.lastSuccessAt, d.nextPollAt = people, now, now.Add(r.jitteredPollInterval.NextBackOff())
	if before.lastSuccessAt.IsZero() || before.lastErr != nil || !slices.Equal(before.onCallUsers, people) {
		log.Info("on call", "people", onCallNamesAndIDs(people))
		r.warnOfUnknownPeople(log, people)
	}
}

// warnOfUnknownPeople logs who is on call, but can't vote.
func (r *Tracker) warnOfUnknownPeople(log *slog.Logger, people []pagerduty.OnCallUser) {
	directory := r.source.People()
	for _, one := range people {
		if _, err := directory.IdentifyPersonByProof(newPagerDutyIdentityProof(one)); err != nil {
			log.Warn("a person on call has no [person.NAME], so they are not asked if votes must be signed", "person", onCallDisplayName(one), "pagerduty", one.ID)
		}
	}
}

func newPagerDutyIdentityProof(one pagerduty.OnCallUser) authority.IdentityProof {
	return authority.IdentityProof{Method: authority.AuthPagerDuty, Subject: one.ID}
}

// PeopleFor returns who is on call for the plan's groups, by the names that they vote with.
func (r *Tracker) PeopleFor(plan rules.Plan, now time.Time) watcher.OnCallPeople {
	directory := r.source.People()
	r.mu.Lock()
	defer r.mu.Unlock()
	rota := watcher.OnCallPeople{PeopleByGroup: map[string][]string{}, FallbackReasonsByGroup: map[string]string{}}
	for group, schedule := range plan.OnCallScheduleByGroup {
		d, isNew := r.getOrCreateScheduleAndMarkUsed(schedule, now)
		if isNew {
			r.requestPoll()
		}
		people, why := d.onCallVotersOrFallbackReason(schedule, directory, now)
		if why != "" {
			rota.FallbackReasonsByGroup[group] = why
			continue
		}
		rota.PeopleByGroup[group] = people
	}
	return rota
}

// onCallVotersOrFallbackReason returns who is on call, or why that is unknown.
func (d *scheduleState) onCallVotersOrFallbackReason(schedule string, directory authority.PeopleDirectory, now time.Time) (people []string, why string) {
	switch {
	case d.lastSuccessAt.IsZero() && d.lastErr == nil:
		return nil, "Who is on call in " + schedule + " is not known yet."
	case d.lastSuccessAt.IsZero():
		return nil, fmt.Sprintf("Reading the on-call schedule %s failed: %s.", schedule, formatShortError(d.lastErr))
	case now.Sub(d.lastSuccessAt) > maxOnCallAge && d.lastErr != nil:
		return nil, fmt.Sprintf("The on-call schedule %s was last read at %s: %s.", schedule, d.lastSuccessAt.UTC().Format("15:04 MST"), formatShortError(d.lastErr))
	case now.Sub(d.lastSuccessAt) > maxOnCallAge:
		return nil, fmt.Sprintf("The on-call schedule %s was last read at %s.", schedule, d.lastSuccessAt.UTC().Format("15:04 MST"))
	case len(d.onCallUsers) == 0:
		return nil, "No one is on call in " + schedule + "."
	}
	people = onCallVoterNames(d.onCallUsers, directory)
	if len(people) == 0 {
		return nil, fmt.Sprintf("The people on call in %s can't vote, because no [person.NAME] has their pagerduty ID: %s.", schedule, strings.Join(onCallNamesAndIDs(d.onCallUsers), ", "))
	}
	return people, ""
}

// onCallVoterNames returns the names that people vote with. People without a [person.NAME] go by
// their PagerDuty name, or are left out if votes must be signed: their votes would not count.
func onCallVoterNames(onCall []pagerduty.OnCallUser, directory authority.PeopleDirectory) (people []string) {
	for _, one := range onCall {
		person, err := directory.IdentifyPersonByProof(newPagerDutyIdentityProof(one))
		switch {
		case err == nil:
			people = append(people, person)
		case directory.TrustsLocalNames:
			people = append(people, onCallDisplayName(one))
		}
	}
	slices.Sort(people)
	return slices.Compact(people)
}

func onCallDisplayName(one pagerduty.OnCallUser) string {
	return actions.TruncateText(actions.ToPrintableSingleLine(cmp.Or(one.Email, one.Name, one.ID)), 80)
}

// onCallNamesAndIDs includes the IDs, which belong into [person.NAME].
func onCallNamesAndIDs(people []pagerduty.OnCallUser) (all []string) {
	for _, one := range people {
		all = append(all, fmt.Sprintf("%s (%s)", onCallDisplayName(one), one.ID))
	}
	return all
}

func formatShortError(err error) string {
	return actions.TruncateText(actions.ToPrintableSingleLine(err.Error()), 160)
}

// UnreadGroups tells a schedule that is away from one in which no one is on call.
func (r *Tracker) UnreadGroups(plan rules.Plan, now time.Time) (groups []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for group, schedule := range plan.OnCallScheduleByGroup {
		if state := r.scheduleStates[schedule]; state == nil || now.Sub(state.lastSuccessAt) > maxOnCallAge {
			groups = append(groups, group)
		}
	}
	return groups
}

// ArmingPermissions counts both the people on call and the fallback of a group with a schedule.
func (r *Tracker) ArmingPermissions(groups rules.Plan, bots []string) authority.ArmingPermissions {
	onCall := r.PeopleFor(groups, time.Now())
	p := authority.ArmingPermissions{GroupNames: slices.Sorted(maps.Keys(groups.PeopleByGroup)), Bots: bots}
	for _, group := range p.GroupNames {
		p.GroupMembers = slices.Concat(p.GroupMembers, groups.PeopleByGroup[group], onCall.PeopleByGroup[group])
	}
	return p
}
