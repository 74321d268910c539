package instances

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// evaluate reports the clearest sign: a proven loop, then instances that stay down, and then what may become either.
// A claim about a loop is kept in crashes or replaced, for Testify.
func (e *targetEvidence) evaluate() guard.Finding {
	result := guard.Found(rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Harm: e.witness.describeHarm()})
	e.crashes, e.replaced = nil, nil
	replaced := e.findReplacements()
	if len(e.version) == 0 && replaced == nil {
		result.Verdict, result.Reason = rules.VerdictNoData, "Prometheus knows no instance of this version."
		return result
	}
	up := len(e.version.where((*instance).isUp))
	result.MeasuredValue = new(float64(up))
	result.Reason = fmt.Sprintf("%d of %s up.", up, countInstances(len(e.version)))
	result.Sign = e.judgeCounters()

	restarts := e.findRestarts()
	down := e.findDown(downtime{afterRunning: e.patience, atStart: e.timeToStart(e.config)})
	brieflyDown := e.findDown(downtime{afterRunning: 2 * e.interval, atStart: e.patience / 2})
	switch {
	case restarts.areLoop && restarts.goOn:
		e.judgeRestarts(&result, restarts)
	case replaced != nil && len(down) == 0: // it may allow only a question, so it mustn't hide those
		e.claimReplacements(&result, replaced)
	case guard.IdleService.Applies(e.sleeps && up == 0): // only the expected work tells
		result.Verdict, result.Reason = rules.VerdictLowTraffic, "No instance is up, as often in the last day."
	case down != nil:
		result.Verdict, result.Reason = rules.VerdictBreached, e.describeDown(down)
		e.doubtTheirVersion(&result, down)
	case e.version.has(e.mayCrash):
		e.claimLikelyCrashes(&result)
	case brieflyDown != nil:
		doubt(&result, e.describeDown(brieflyDown))
	case restarts.count > 0:
		e.judgeRestarts(&result, restarts)
	}
	// Instances in a crash loop are up most of the time.
	isAboutRestarts := restarts.areUnusual && (e.crashes != nil || down == nil && brieflyDown == nil)
	result.Figures = append(result.Figures, rules.Figure{Title: "Restarts", Value: float64(restarts.count), IsSubject: isAboutRestarts})
	return result
}

func doubt(result *guard.Finding, reason string) {
	result.Verdict, result.Sign = rules.VerdictInconclusive, rules.SignDoubt
	result.Reason = reason
}

// judgeCounters warns the plan's other rules of counters that fall without proof of a restart.
func (e *targetEvidence) judgeCounters() rules.Sign {
	fallen := e.version.where(func(i *instance) bool {
		return e.at.Sub(i.doubtfulFallAt) <= time.Duration(e.settings.Window)+e.interval
	})
	switch {
	case fallen.has(func(i *instance) bool { return i.isShared }):
		return rules.SignSeveralProcesses
	case len(fallen) > 0:
		return rules.SignCountersFell
	}
	return ""
}

// doubtTheirVersion is for failing instances that nothing shows to have got the version.
func (e *targetEvidence) doubtTheirVersion(result *guard.Finding, failing group) {
	mayBeOld := func(i *instance) bool { return !i.isAdded && (!e.labelsTell || !i.hasVersion()) }
	known := failing.where((*instance).hasVersion)
	areFewKnown := len(known) < min(len(failing), manyInstances)
	successors := e.version.where(func(i *instance) bool { return i.isAdded && i.serves() })
	isStandby := failing.all(mayBeOld) && len(successors) > 0
	areReplaced := isStandby && len(successors) >= len(e.version.where(mayBeOld))
	hadOldThisTrouble := e.wasBadVersionLive && e.incident.Of(e.settings.Name).IsOpen()
	switch {
	case guard.BadStandby.Applies(hadOldThisTrouble && areReplaced):
		doubt(result, result.Reason+" The previous version had this regression, and new instances have taken their place.")
	case e.wasBadVersionLive && (isStandby || !e.rollout.HasEndedBy(e.at) && failing.has(mayBeOld)):
		result.Note(guard.UnknownVersion, "They may still run the bad version before this one.")
	case areFewKnown && e.version.without(failing).has((*instance).hasVersion):
		result.Note(guard.UnknownVersion, "They never had the version, so they may have been retired.")
	}
}
