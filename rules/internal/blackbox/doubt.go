package blackbox

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

// findDoubt returns what keeps a probe's failure from being the version's. It is zero if nothing does.
func (e *evidence) findDoubt(p *probe) guard.Doubt {
	if reason := e.findOtherCause(p); reason != "" {
		return guard.Doubt{Name: guard.UnknownVersion, Reason: reason}
	}
	f := p.failure
	weak := func(reason string) guard.Doubt { return guard.Doubt{Name: guard.WeakSign, Reason: reason} }
	switch {
	case e.Err != nil:
		return guard.Doubt{Name: guard.NoPast, Reason: "The probe's past can't be read."}
	case f.first.Before(e.deployedAt.Add(-lateEvent)):
		return weak("The probe began to fail before the deployment's event.")
	case f.wellAt.IsZero(), !f.wasSteady:
		return weak("The probe isn't known to have been steadily well before.")
	case f.first.Sub(f.wellAt) > likeOnset:
		return weak("The probe runs too seldom to show that it began with the rollout.")
	case e.cutover().IsZero():
		return weak("The rollout is still open.")
	case f.first.After(e.cutover().Add(likeOnset)):
		return weak("The probe began to fail only " + formatDuration(f.first.Sub(e.cutover())) + " after the rollout.")
	case f.inARow == 0, f.last.Sub(f.rowBeganAt) < timeToConfirm:
		return weak("The probe succeeds now and then.")
	case f.afterCutover < failuresInARow, f.last.Sub(e.cutover()) < timeToConfirm:
		return weak("It may be the cutover.")
	case !e.others.wellAt.After(f.first):
		return weak("No probe of another service shows that the prober works.")
	}
	return guard.Doubt{}
}

// findOtherCause returns a sentence, or "".
func (e *evidence) findOtherCause(p *probe) string {
	f := p.failure
	if !p.certificateEndsAt.IsZero() && p.certificateEndsAt.Before(f.last) && f.status == 0 {
		return "Its certificate expired at " + p.certificateEndsAt.UTC().Format("2006-01-02 15:04") + " UTC, which a rollback may not mend."
	}
	switch alike := e.others.listAlike(f); {
	case len(alike) == 1:
		return fmt.Sprintf("The probe of %s began to fail too, so the prober or a proxy may be the cause.", alike[0])
	case len(alike) > 1:
		return fmt.Sprintf("%d other probes began to fail too, such as that of %s, so the prober or a proxy may be the cause.", len(alike), alike[0])
	case e.others.overflowedAt.After(f.first):
		return "Too many other probes fail to tell whether they began to at the same time."
	}
	for _, twin := range e.probes {
		if twin != p && twin.target == p.target && twin.failure == nil && twin.wellAt.After(f.first) {
			return "Another probe of the same address succeeds."
		}
	}
	return ""
}

// cutover returns when the version last got more users; zero: its rollout is open, and has reached no stage.
func (e *evidence) cutover() time.Time {
	switch r := e.rollout; {
	case r.HasEndedBy(e.at):
		return r.EndedAt
	case r.Stage != "" && !r.StageStartedAt.After(e.at):
		return r.StageStartedAt
	}
	return time.Time{}
}

// Confirm implements guard.Prober.
func (e *evidence) Confirm() (sentence string) {
	for _, p := range e.sorted {
		f := p.failure
		if f == nil || p.isMissingAt(e.at) || e.isReplaced(p) || e.verifiesRollback {
			continue
		}
		symptom := e.symptomOf(p)
		symptom.Patience = min(symptom.Patience, max(timeToConfirm, time.Duration(e.settings.MinBreachDuration)))
		if e.findDoubt(p) == (guard.Doubt{}) && !guard.IsOnHold(symptom) {
			return p.describe()
		}
	}
	return ""
}

// Testify implements guard.Witness.
func (e *evidence) Testify(c *guard.Case) {
	c.Loss.IsSeenByProbe = true
	c.Since, _ = e.Onset()
}

// Onset implements rules.OnsetDetector.
func (e *evidence) Onset() (time.Time, bool) {
	if e.claimed == nil {
		return time.Time{}, false
	}
	return e.claimed.failure.first, true
}
