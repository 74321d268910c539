package target

import (
	"cmp"
	"time"
)

// Record is the last word on how a version served. A version that passed without harm needs none.
type Record struct {
	DeployedAt time.Time `json:"deployed,omitzero"`
	// At is when the version was last measured; zero: never.
	At time.Time `json:"at,omitzero"`
	// Replaced was live before it.
	Replaced string `json:"replaced,omitempty"`

	// Harm is a sentence about what it brought, if that hadn't ended. Rule found it; empty: a reading did.
	Harm    string `json:"harm,omitempty"`
	Rule    string `json:"rule,omitempty"`
	IsGrave bool   `json:"grave,omitempty"`
	// Since is when a proven harm began. WaitsUntil is set if it began like an outage.
	Since      time.Time `json:"since,omitzero"`
	WaitsUntil time.Time `json:"waits_until,omitzero"`
	// NeverStarted means that the harm was there instead of any work.
	NeverStarted bool `json:"never_started,omitempty"`
	// Last is the harm that a reading has found at its end, whoever is to blame.
	Last Trouble `json:"last,omitzero"`
	// HiddenHarm is a Harm that ended when all its processes were replaced. Nothing shows that they still ran this version.
	HiddenHarm string `json:"hidden_harm,omitempty"`
	// Leak is a finding about resources that it had, or that the version before had if this one ran too briefly to show it.
	Leak string `json:"leak,omitempty"`
	// GaveWayTo is the label that served in its place at last, without an event.
	GaveWayTo string `json:"gave_way_to,omitempty"`
	// IsOfShadow means that it passed only because its plan was in shadow mode.
	IsOfShadow bool `json:"shadow,omitempty"`
	// WasRollbackWithheld means that only that mode has prevented one.
	WasRollbackWithheld bool `json:"withheld,omitempty"`
	// IsGuess means that an older Bakewatch has only recorded a breach, which may have done no harm.
	IsGuess bool `json:"guess,omitempty"`

	// Doubt is a sentence about a finding that doesn't count against it.
	Doubt string `json:"doubt,omitempty"`
	// IsExcused means that people kept that finding, or that it had another cause.
	IsExcused bool `json:"excused,omitempty"`
	IsKept    bool `json:"kept,omitempty"`

	HadPassed bool `json:"had_passed,omitempty"` // when it was deployed earlier
	IsPartial bool `json:"partial,omitempty"`    // it was never fully rolled out
	WasBrief  bool `json:"brief,omitempty"`      // it was replaced before any rule could see it work
	IsFixed   bool `json:"fixed,omitempty"`      // by a later release, as that says
}

// FixesLabel is the event's label that names the version which this one repairs.
const FixesLabel = "fixes"

// IsUnhealthy reports whether its harm is a release's, so that it never becomes usual. A fix says that of any harm. It takes nil.
func (r *Record) IsUnhealthy() bool {
	return r != nil && (r.Harm != "" || r.IsFixed && r.Last.IsOpen())
}

// PassedOnlyInShadow takes nil.
func (r *Record) PassedOnlyInShadow() bool { return r != nil && r.IsOfShadow }

// HasFailedInShadow takes nil, and the rule that was breached at the end of the watch, if any.
func (r *Record) HasFailedInShadow(breachedRule string) bool {
	return r.PassedOnlyInShadow() && (breachedRule != "" || r.Harm != "" || r.WasRollbackWithheld)
}

// DescribeDoubtOfRecovery returns why a person must confirm a version whose harm seems to be over, or "".
func (r Record) DescribeDoubtOfRecovery(version string) string {
	switch {
	case r.HiddenHarm != "":
		return version + " was degraded until all its instances were replaced, perhaps by another version: " + r.HiddenHarm
	case r.Last.HasLostExcuse:
		return r.Last.DescribeLostExcuse(version)
	case r.Leak != "" && !r.IsKept:
		return "Nothing shows that " + version + " is free of this: " + r.Leak
	}
	return ""
}

// HasOtherCause reports whether it had trouble, and none of its own. It takes nil.
func (r *Record) HasOtherCause() bool {
	return r != nil && r.IsExcused && !r.IsKept && r.Harm == "" && !r.Last.HasLostExcuse
}

// Kept returns the record after people have accepted its harm. They can't accept grave harm.
func (r Record) Kept() Record {
	if r.Harm == "" || r.IsGrave || r.NeverStarted {
		return r
	}
	r.Doubt = r.Harm
	r.Harm, r.Rule = "", ""
	r.IsKept, r.IsExcused, r.Last = true, true, Trouble{}
	return r
}

// Describe adds what the record says to the version.
func (r Record) Describe(v Version) Version {
	switch {
	case r.NeverStarted:
		v.Barred = cmp.Or(v.Barred, v.Name+" was announced, but didn't serve its users.")
	case r.IsPartial:
		v.Against = v.Name + " was never fully rolled out."
	case r.Harm != "":
		v.Against = v.Name + " was degraded when it was last measured: " + r.Harm
	case r.WasBrief:
		v.Against = v.Name + " never passed here, and wasn't seen to start."
	case r.IsFixed:
		v.Against = "A later release says that it fixes " + v.Name + "."
	case r.DescribeDoubtOfRecovery(v.Name) != "":
		v.Unconfirmed = r.DescribeDoubtOfRecovery(v.Name)
	case r.IsKept && r.Doubt != "":
		v.Doubt = "People kept " + v.Name + " with a finding: " + r.Doubt
	case r.Doubt != "":
		v.Doubt = v.Name + " has an open doubt: " + r.Doubt
	}
	return v
}

// IsSameAs ignores the zones of the times, which the journal doesn't keep.
func (r Record) IsSameAs(other Record) bool { return r.inUTC() == other.inUTC() }

func (r Record) inUTC() Record {
	r.DeployedAt, r.At = r.DeployedAt.UTC(), r.At.UTC()
	r.Last.From, r.Last.Until = r.Last.From.UTC(), r.Last.Until.UTC()
	r.Since, r.WaitsUntil = r.Since.UTC(), r.WaitsUntil.UTC()
	return r
}
