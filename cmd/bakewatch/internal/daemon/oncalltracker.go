package daemon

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

// onCallTracker polls who is on call in the schedules of all plans and open watches, so that the
// loop never waits for PagerDuty.
type onCallTracker struct {
	fetchOnCallUsersOfSchedule    func(ctx context.Context, schedule string) ([]pagerduty.OnCallUser, error)
	listPlansWithSchedules        func() []rules.Plan
	configuredPeopleDirectoryFunc func() authority.PeopleDirectory
	log                           *slog.Logger
	metrics                       *metrics

	pollRequestedCh chan struct{} // poll now
	firstPollDoneCh chan struct{} // closed after the first round

	mu                   sync.Mutex
	scheduleStates       map[string]*onCallScheduleState // by schedule, such as pagerduty:PABC
	jitteredPollInterval *backoff.ExponentialBackOff     // after a success
}

type onCallScheduleState struct {
	onCallUsers   []pagerduty.OnCallUser
	lastSuccessAt time.Time // zero: never
	lastErr       error     // of the last poll
	lastUsedAt    time.Time // when a plan or watch last needed it
	nextPollAt    time.Time
	retryBackoff  *backoff.ExponentialBackOff // after an error
}

func newOnCallTracker(d *Daemon) *onCallTracker {
	return &onCallTracker{
		fetchOnCallUsersOfSchedule: func(ctx context.Context, schedule string) ([]pagerduty.OnCallUser, error) {
			return d.activeConfig.Load().fetchOnCallUsersOfSchedule(ctx, schedule)
		},
		listPlansWithSchedules: func() []rules.Plan {
			loaded := d.activeConfig.Load().loadedConfig
			plans := []rules.Plan{loaded.DaemonConfig.ArmGroupsAsPlan()}
			for _, plan := range loaded.PlansInForce {
				if len(plan.OnCallScheduleByGroup) > 0 {
					plans = append(plans, plan)
				}
			}
			return plans
		},
		configuredPeopleDirectoryFunc: d.currentPeopleDirectory, log: d.cfg.Log, metrics: d.metrics,
		pollRequestedCh: make(chan struct{}, 1), firstPollDoneCh: make(chan struct{}), scheduleStates: map[string]*onCallScheduleState{},
		jitteredPollInterval: backoff.NewExponentialBackOff(backoff.WithInitialInterval(onCallPollInterval), backoff.WithMaxInterval(onCallPollInterval), backoff.WithRandomizationFactor(0.1), backoff.WithMaxElapsedTime(0)),
	}
}

func (r *onCallTracker) run(ctx context.Context) error {
	r.pollDueSchedules(ctx)
	close(r.firstPollDoneCh)
	for {
		timer := time.NewTimer(time.Until(r.nextPollTime()))
		select {
		case <-ctx.Done():
			timer.Stop()
			return nil
		case <-timer.C:
		case <-r.pollRequestedCh:
			timer.Stop()
		}
		r.pollDueSchedules(ctx)
	}
}

func (r *onCallTracker) waitBrieflyForFirstPoll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxWaitForFirstOnCallPoll)
	defer cancel()
	select {
	case <-r.firstPollDoneCh:
	case <-ctx.Done():
	}
}

// requestImmediatePollOfAll polls every schedule at once, because plans or credentials have changed.
func (r *onCallTracker) requestImmediatePollOfAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.scheduleStates {
		d.nextPollAt = time.Time{}
		d.retryBackoff.Reset()
	}
	r.requestPoll()
}

func (r *onCallTracker) requestPoll() {
	select {
	case r.pollRequestedCh <- struct{}{}:
	default: // already requested
	}
}

func (r *onCallTracker) pollDueSchedules(ctx context.Context) {
	asking := newTaskGroup(ctx)
	asking.SetLimit(maxConcurrentOnCallPolls)
	for _, schedule := range r.updateSchedulesFromPlansAndListDue(time.Now()) {
		asking.startTask(schedule, func(ctx context.Context) error {
			people, err := r.fetchOnCallUsersOfSchedule(ctx, schedule)
			if ctx.Err() == nil {
				r.recordPollResult(schedule, people, err, time.Now())
			}
			return nil
		})
	}
	_ = asking.wait() // errors are kept per schedule
}

// updateSchedulesFromPlansAndListDue adds the schedules of the active plans, deletes unused ones, and
// returns those that are due.
func (r *onCallTracker) updateSchedulesFromPlansAndListDue(now time.Time) (schedules []string) {
	plans := r.listPlansWithSchedules()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, plan := range plans {
		for _, schedule := range plan.OnCallScheduleByGroup {
			r.getOrCreateScheduleAndMarkUsed(schedule, now)
		}
	}
	maps.DeleteFunc(r.scheduleStates, func(schedule string, d *onCallScheduleState) bool {
		forgotten := now.Sub(d.lastUsedAt) > unusedScheduleTTL
		if forgotten {
			r.metrics.onCallScheduleFailingGauge.DeleteLabelValues(schedule)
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
func (r *onCallTracker) getOrCreateScheduleAndMarkUsed(schedule string, now time.Time) (d *onCallScheduleState, isNew bool) {
	d, known := r.scheduleStates[schedule]
	if !known {
		d = &onCallScheduleState{retryBackoff: backoff.NewExponentialBackOff(backoff.WithInitialInterval(5*time.Second), backoff.WithMaxInterval(onCallPollInterval), backoff.WithMaxElapsedTime(0))}
		r.scheduleStates[schedule] = d
	}
	d.lastUsedAt = now
	return d, !known
}

// nextPollTime returns when the next schedule is due, at the latest after one interval.
func (r *onCallTracker) nextPollTime() time.Time {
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
func (r *onCallTracker) recordPollResult(schedule string, people []pagerduty.OnCallUser, err error, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d, known := r.scheduleStates[schedule]
	if !known {
		return
	}
	log, before := r.log.With("schedule", schedule), *d
	d.lastErr = err
	r.metrics.updateOnCallScheduleFailingGauge(schedule, err)
	if err != nil {
		pause := max(d.retryBackoff.NextBackOff(), requestedRetryDelay(err))
		d.nextPollAt = now.Add(pause)
		if before.lastErr == nil {
			log.Warn("reading the on-call schedule failed", "err", err, "retry_in", pause)
		}
		return
	}
	d.retryBackoff.Reset()
	d.onCallUsers, d.lastSuccessAt, d.nextPollAt = people, now, now.Add(r.jitteredPollInterval.NextBackOff())
	if before.lastSuccessAt.IsZero() || before.lastErr != nil || !slices.Equal(before.onCallUsers, people) {
		log.Info("on call", "people", onCallNamesAndIDs(people))
		r.warnOfUnknownPeople(log, people)
	}
}

// warnOfUnknownPeople logs who is on call, but can't vote.
func (r *onCallTracker) warnOfUnknownPeople(log *slog.Logger, people []pagerduty.OnCallUser) {
	directory := r.configuredPeopleDirectoryFunc()
	for _, one := range people {
		if _, err := directory.IdentifyPersonByProof(newPagerDutyIdentityProof(one)); err != nil {
			log.Warn("a person on call has no [person.NAME], so they are not asked if votes must be signed", "person", onCallDisplayName(one), "pagerduty", one.ID)
		}
	}
}

func newPagerDutyIdentityProof(one pagerduty.OnCallUser) authority.IdentityProof {
	return authority.IdentityProof{Method: authority.AuthPagerDuty, Subject: one.ID}
}

// requestedRetryDelay returns the error's Retry-After.
func requestedRetryDelay(err error) time.Duration {
	var classed *actions.Error
	if errors.As(err, &classed) {
		return classed.RetryAfter
	}
	return 0
}

// onCallPeopleForPlan returns who is on call for the plan's groups, by the names that they vote with.
func (r *onCallTracker) onCallPeopleForPlan(plan rules.Plan, now time.Time) watcher.OnCallPeople {
	directory := r.configuredPeopleDirectoryFunc()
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
func (d *onCallScheduleState) onCallVotersOrFallbackReason(schedule string, directory authority.PeopleDirectory, now time.Time) (people []string, why string) {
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
