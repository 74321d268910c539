package guard

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Finding is what a default rule says at one instant. The rule leaves the power and the cause of its Evaluation alone.
type Finding struct {
	rules.Evaluation
	// Wait is what WaitFor has said of the rule's test, and WaitEndsAt when that is over; zero: it isn't known.
	Wait       Wait
	WaitEndsAt time.Time
	Doubts     []Doubt
	// BeganBefore is the word of a test that has run on the last half hour too.
	BeganBefore bool
}

// Found returns a finding without doubts.
func Found(e rules.Evaluation) Finding { return Finding{Evaluation: e} }

// Note adds a doubt. Copies of the finding don't get it.
func (f *Finding) Note(doubt Name, reason string) {
	f.Doubts = append(slices.Clip(f.Doubts), Doubt{Name: doubt, Reason: reason})
}

// BeganBeforeReason is the sentence for Finding.BeganBefore.
const BeganBeforeReason = "It began before the deployment."

// Limited returns the evaluation with what its wait and its doubts allow. The other guards need a Case.
func (f Finding) Limited() rules.Evaluation {
	if f.Wait.Steps > 0 {
		f.LimitPower(rules.PowerAsk, f.Wait.OnlyAskReason)
		f.AutoRollbackExpectedAt = f.WaitEndsAt
	}
	for _, d := range f.Doubts {
		d.Limit(&f.Evaluation)
	}
	if f.BeganBefore {
		f.Attribution = rules.BreachAttribution{Cause: rules.CauseAffectsAllVersions, Reasons: []string{BeganBeforeReason}}
	}
	return f.Evaluation
}

// sureEvidence times what one test needs is a breach also in a plan with ten tests.
const sureEvidence = 10

// Proof is a finding with the evidence of its own test, as a multiple of what a breach needs.
type Proof struct {
	Finding
	Evidence float64
}

// IsSure is false for a finding that may be a breach only together with the plan's other tests.
func (p Proof) IsSure() bool { return p.Verdict == rules.VerdictBreached || p.Evidence >= sureEvidence }

// Outweighs says which of a rule's findings meets the guards first. More power counts only between sure ones. Otherwise a test
// that may only ask would prove the breach for one that may roll back.
func (p Proof) Outweighs(other Proof) bool {
	switch {
	case p.IsSure() != other.IsSure():
		return p.IsSure()
	case p.IsSure():
		return p.power() > other.power()
	}
	return p.Evidence > other.Evidence
}

func (f Finding) power() rules.Power {
	e := f.Limited()
	return min(e.MaxPower, e.Attribution.Cause.MaxPower())
}
