package control

import (
	"slices"
	"time"
)

const (
	// MaxPerWatch leaves one for trouble that changes, or comes again.
	MaxPerWatch = 2
	// TimeToAnswer leaves the time to stop it within its Lifetime.
	TimeToAnswer = Lifetime - 2*time.Minute
	// LeadTime is how long before an automatic rollback one starts unasked, and how much longer that waits for its answer.
	LeadTime = 2 * time.Minute
	// lastSamplesTime outlasts a scrape of each minute, and late samples.
	lastSamplesTime = 2 * time.Minute
)

// Run is one control, as far as the journal knows it. The times of steps that haven't come yet are zero.
type Run struct {
	Key     string `json:"key"`
	Version string `json:"version"`

	StartedAt time.Time `json:"started"`
	ServesAt  time.Time `json:"serves,omitzero"`
	// EndedAt is the last instant that counts. It is stopped after that.
	EndedAt   time.Time `json:"ended,omitzero"`
	StoppedAt time.Time `json:"stopped,omitzero"`
	// AwaitedUntil is set if no key has asked for it. The rollback that is due waits for its answer until then.
	AwaitedUntil time.Time `json:"awaited_until,omitzero"`
	// WasRefused says that nothing was started.
	WasRefused bool `json:"refused,omitempty"`
	// IsStuck says that people were paged, because it couldn't be stopped.
	IsStuck bool `json:"stuck,omitempty"`

	Result Result `json:"result,omitempty"`
	// Text says why it has ended, in sentences.
	Text   string `json:"text,omitempty"`
	Errors Errors `json:"errors,omitzero"`
}

// Errors is the share of a control's requests that failed, for the plot of the rule that has counted them. It is zero if the
// answer was about a route, or about slowness.
type Errors struct {
	Rule  string  `json:"rule"`
	Share float64 `json:"share"`
}

// Result is what a control has shown; empty: nothing.
type Result string

// The results.
const (
	Fine   Result = "fine"
	AsBad  Result = "as-bad"
	Worse  Result = "worse"
	Broken Result = "broken" // it has crashed, or can't start anywhere
	Failed Result = "failed" // it got no room or no requests, so another one would show nothing either
)

// DoubtsTarget reports whether a rollback may make things worse.
func (r Result) DoubtsTarget() bool { return r == Worse || r == Broken }

// NeedsPeople reports whether Bakewatch must not roll back by itself.
func (r Result) NeedsPeople() bool { return r == AsBad || r.DoubtsTarget() }

// HasEnded reports whether it is stopped, or about to be.
func (r Run) HasEnded() bool { return !r.EndedAt.IsZero() }

// IsUnasked reports whether it starts only because a rollback is due.
func (r Run) IsUnasked() bool { return !r.AwaitedUntil.IsZero() }

// IsWorthTelling is false for one that no one has asked for, and that the executor can't or may not start.
func (r Run) IsWorthTelling() bool { return !r.IsUnasked() || !r.WasRefused }

// Counts reports whether the requests of an instant are compared.
func (r Run) Counts(at time.Time) bool {
	return at.After(r.StartedAt) && (!r.HasEnded() || !at.After(r.EndedAt))
}

// MayShow reports whether the samples of an instant may have its requests.
func (r Run) MayShow(at time.Time) bool {
	return at.After(r.StartedAt) && (r.StoppedAt.IsZero() || at.Before(r.StoppedAt.Add(lastSamplesTime)))
}

// String says where it stands, in sentences.
func (r Run) String() string {
	switch {
	case r.HasEnded():
		return r.Text
	case r.ServesAt.IsZero():
		return "One instance of " + r.Version + " is starting as a control."
	}
	return "One instance of " + r.Version + " serves as a control."
}

// Runs are those of one watch, oldest first.
type Runs []Run

// Last is zero if there is none.
func (all Runs) Last() Run {
	if len(all) == 0 {
		return Run{}
	}
	return all[len(all)-1]
}

// With returns them with the latest state of the last one, or with a new one.
func (all Runs) With(run Run) Runs {
	if all.Last().Key == run.Key && len(all) > 0 {
		all = all[:len(all)-1]
	}
	return append(slices.Clip(all), run)
}

// WorthTelling returns those that people hear of.
func (all Runs) WorthTelling() Runs {
	return slices.DeleteFunc(slices.Clone(all), func(r Run) bool { return !r.IsWorthTelling() })
}

// IsRunning reports whether the last one may still answer.
func (all Runs) IsRunning() bool { return len(all) > 0 && !all.Last().HasEnded() }

// AllowAnother reports whether one more may start now.
func (all Runs) AllowAnother() bool {
	return len(all) < MaxPerWatch && !all.IsRunning() && all.Last().Result != Failed
}
