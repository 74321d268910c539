package guard

// KindBlackbox is the kind of rule that reads the probes of the blackbox exporter.
const KindBlackbox = "blackbox"

// Prober is the evidence of such a rule.
type Prober interface {
	// Confirm describes a probe that broke with the rollout, and for which nothing points elsewhere; "": there is none.
	Confirm() (sentence string)
}

// ConfirmByProbe lifts the doubt about refusals and silence: a client that always asks the same gets no good answer either.
// It reports whether the claim was of that kind.
func (c *Case) ConfirmByProbe() bool {
	l := &c.Loss
	needsSecondSignal := l.AreNoErrors || l.IsOnlyMissing
	if !l.IsOfUsers || !needsSecondSignal {
		return false
	}
	l.AreNoErrors, l.IsOnlyMissing, l.IsSeenByProbe = false, false, true
	return true
}
