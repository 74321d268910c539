package guard

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Doubt is a weakness of a claim's own evidence. Rules name it, and this file says what is left of their power.
type Doubt struct {
	most       rules.Power
	reason     string
	until      time.Time
	isHeldBack bool
}

// About the counts.
var (
	PastPending    = Unsure("The baseline isn't read yet.")
	PastUnreadable = Unsure("A part of the service's past can't be read.")
	CounterFell    = Unsure("A counter fell without a known restart, so the counts may be wrong.")
	UnlistedRule   = Unsure("The plan doesn't list this rule.")
)

// AfterBake is about a watch that began late, or was interrupted for long.
var AfterBake = Unsure("It began after the bake would have ended.")

// About requests.
var (
	NoVersionNamed   = Unsure("The failed requests may have gone to another version.")
	NoUsualVariation = Unsure("It is unknown how much the mean usually varies.")
	TwoWeakSigns     = Unsure("Neither the slow requests nor the mean prove it alone.")
	UnknownMix       = Unsure("The routes are new or too many to tell apart, so slow ones may only be called more.")
	NoControl        = Unsure("Other requests than usual could make this difference, and no older version is running to compare with.")
)

// About instances.
var (
	SingleRestarts   = Unsure("Single restarts don't prove a crash.")
	NoStartTimes     = Unsure("Without process_start_time_seconds, several processes at one address look alike.")
	MayRunBadVersion = Unsure("They may still run the bad version before this one.")
	NeverHadVersion  = Unsure("They never had the version, so they may have been retired.")
	UnnamedBackends  = Unsure("The proxy doesn't tell which version they have.")
	MayBeEnded       = Unsure("They may have been told to end.")
)

// About alerts.
var (
	UnclearAlert = Unsure("It is unclear whether the alert is about this service. Set labels in the rule to say so.")
	LoneAlert    = Unsure("An alert alone rolls nothing back.")
)

// NoProof is for trouble that only a rule of thumb has found. The finding's own sentences say why.
var NoProof = Doubt{most: rules.PowerAsk}

// Unsure is a doubt that more of the same evidence won't end.
func Unsure(reason string) Doubt { return Doubt{most: rules.PowerAsk, reason: reason} }

// TooBrief is trouble that must go on until a time; zero: that isn't known yet.
func TooBrief(until time.Time) Doubt { return Doubt{most: rules.PowerAsk, until: until} }

// HeldBack is a sign that the daemon's new_rules gives a lesser mode.
func HeldBack(mode rules.EnforcementMode, sign string) Doubt {
	return Doubt{most: mode.MaxPower(), reason: "The daemon's new_rules holds back " + sign + ".", isHeldBack: true}
}

// Limit never raises the power. Of two like limits, the later gives the reason.
func (d Doubt) Limit(e *rules.Evaluation) {
	if d.most <= e.MaxPower {
		e.MaxPower, e.MaxPowerReason, e.AutoRollbackExpectedAt = d.most, d.reason, d.until
	}
	e.IsHeldBack = e.IsHeldBack || d.isHeldBack
}
