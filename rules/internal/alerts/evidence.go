package alerts

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/lessons"
)

// hold is how long a breach outlasts its alert, so that one that comes and goes asks once.
const hold = 5 * time.Minute

type evidence struct {
	*rule
	lessons.Queue
	identity         identity
	version          string
	deployedAt, at   time.Time
	verifiesRollback bool
	byName           map[string]*alert
}

func (r *rule) newEvidence(d rules.Deployment) *evidence {
	e := &evidence{rule: r, identity: r.identify(d), version: d.Version, deployedAt: d.OccurredAt, byName: map[string]*alert{}}
	for _, name := range r.names {
		e.byName[name] = &alert{others: map[string]episode{}}
	}
	e.readPast(d)
	return e
}

func isFiring(s rules.Sample) bool { return s.Labels["alertstate"] == "firing" }

func (e *evidence) add(at time.Time, result rules.QueryResult) {
	step := at.Sub(cmp.Or(e.at, at))
	for _, s := range result.Samples {
		switch a, owner := e.byName[s.Labels["alertname"]], e.identity.findOwner(s.Labels); {
		case a == nil, owner == otherEnvironment:
		case owner == otherService, at.After(e.deployedAt) && e.namesOtherVersion(s):
			a.addOther(e.keyOf(s), at, step)
		default:
			if a.active = a.active.extend(at, step); isFiring(s) {
				a.firing = a.firing.extend(at, step)
			}
		}
	}
	e.at = at
	for _, a := range e.byName {
		a.compareWithOthers(at)
	}
}

func (e *evidence) namesOtherVersion(s rules.Sample) bool {
	named := s.Labels[e.settings.SeriesSelection.VersionLabel]
	return named != "" && strings.TrimPrefix(named, "v") != strings.TrimPrefix(e.version, "v")
}

func (e *evidence) keyOf(s rules.Sample) string {
	var key strings.Builder
	for _, name := range e.by {
		if name != "alertstate" {
			key.WriteString(s.Labels[name] + "\x00")
		}
	}
	return key.String()
}

// state is what an alert means for the deployment, in ascending order.
type state uint8

const (
	quiet state = iota
	ignored
	beginning
	justEnded
	breached
)

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *evidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	e.add(at, got[0])
	var texts [breached + 1][]string
	worst := quiet
	for _, name := range e.names {
		if s, text := e.judge(e.byName[name]); s != quiet {
			worst, texts[s] = max(worst, s), append(texts[s], fmt.Sprintf("Alert %s %s.", name, text))
		}
	}
	result := rules.Evaluation{
		Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: cmp.Or(strings.Join(texts[worst], " "), "None of the alerts fires."),
		MeasuredValue: new(float64(len(texts[breached]))), Limit: new(0.0), ShownQueryNumber: 1,
	}
	if worst == beginning {
		result.Verdict, result.Sign, result.BakeEndVerdictIfInconclusive = rules.VerdictInconclusive, rules.SignDoubt, rules.VerdictHealthy
	} else if worst > beginning {
		e.markBreach(&result, worst)
	}
	return result
}

func (e *evidence) markBreach(result *rules.Evaluation, worst state) {
	result.Verdict, result.Attribution.Cause = rules.VerdictBreached, rules.CauseThisDeployment
	if e.Err != nil {
		result.Attribution.Cause = rules.CauseUnknown
	}
	switch {
	case !e.settings.IsRaised:
		result.LimitPower(rules.PowerAsk, "An alert alone rolls nothing back.")
	case worst == justEnded:
		result.LimitPower(rules.PowerAsk, "The alert has stopped.")
	}
}

// judge continues the sentence "Alert HighErrorRate …".
func (e *evidence) judge(a *alert) (state, string) {
	fires, excuse := a.firing.to.Equal(e.at), e.findExcuse(a)
	// Alerts of other services may be evaluated a little later.
	wait := time.Duration(cmp.Or(e.settings.MinBreachDuration, min(rules.Duration(time.Minute), 4*e.settings.EvaluationInterval)))
	switch {
	case excuse != "" && fires:
		return ignored, "fires, but doesn't count: " + excuse
	case excuse != "":
		return quiet, ""
	case e.verifiesRollback && fires:
		return breached, "still fires"
	case fires && e.at.Sub(a.firing.from) >= wait && e.at.Sub(e.deployedAt) >= time.Duration(e.settings.WarmUpDuration):
		a.breachedAt = e.at
		return breached, "has begun to fire"
	case e.at.Sub(a.breachedAt) < hold:
		return justEnded, "fired after the deployment, less than 5m ago"
	case fires:
		return beginning, "fires, but not for long enough yet"
	case a.active.to.Equal(e.at):
		return beginning, "is pending"
	}
	return quiet, ""
}

func (e *evidence) findExcuse(a *alert) string {
	switch {
	case a.firedBefore, !e.verifiesRollback && !a.active.from.After(e.deployedAt):
		return "it was active before the deployment"
	case a.flaps():
		return "it also fired without a deployment in the last week"
	case a.sharedFrom.Equal(a.active.from):
		return "it began for other services or versions too"
	}
	return ""
}
