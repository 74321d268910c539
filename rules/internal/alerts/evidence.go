package alerts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/lessons"
)

// hold is how long a breach outlasts its alert, so that one that comes and goes asks once.
const hold = 5 * time.Minute

type evidence struct {
	*rule
	lessons.Queue
	identity         *identity
	version          string
	deployedAt, at   time.Time
	verifiesRollback bool
	byName           map[string]*alert
	// unclearByName is kept apart, so that what may be another's can't make the service's own alert look ordinary.
	unclearByName map[string]*alert
	claimed       []*alert // by the last evaluation
}

func (r *rule) newEvidence(d rules.Deployment) *evidence {
	e := &evidence{rule: r, identity: r.identify(d), version: d.Version, deployedAt: d.OccurredAt, byName: map[string]*alert{}, unclearByName: map[string]*alert{}}
	for _, name := range r.names {
		others := map[string]episode{}
		e.byName[name], e.unclearByName[name] = &alert{others: others}, &alert{others: others}
	}
	e.readPast(d)
	return e
}

func isFiring(s rules.Sample) bool { return s.Labels["alertstate"] == "firing" }

func (e *evidence) add(at time.Time, result rules.QueryResult) {
	step := at.Sub(cmp.Or(e.at, at))
	for _, s := range result.Samples {
		a := e.byName[s.Labels["alertname"]]
		switch owner, name := e.identity.findOwner(s.Labels); {
		case a == nil, owner == elsewhere:
		case owner == otherService:
			a.addOther(name, at, step)
		case at.After(e.deployedAt) && e.namesOtherVersion(s):
			a.ofOldVersion = a.ofOldVersion.extend(at, step)
		case owner == unclear:
			a = e.unclearByName[s.Labels["alertname"]]
			a.unclearLabels = quoteLabels(s.Labels)
			a.extend(at, step, isFiring(s))
		default:
			a.extend(at, step, isFiring(s))
		}
	}
	e.at = at
	for _, a := range e.byName {
		a.forgetOthers(at)
	}
}

func (e *evidence) namesOtherVersion(s rules.Sample) bool {
	named := s.Labels[e.settings.SeriesSelection.VersionLabel]
	return named != "" && strings.TrimPrefix(named, "v") != strings.TrimPrefix(e.version, "v")
}

func quoteLabels(has labelSet) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(has)) {
		if name != "alertname" && name != "alertstate" {
			pairs = append(pairs, fmt.Sprintf("%s=%.60q", name, has[name]))
		}
	}
	return strings.Join(pairs, ", ")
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
	for _, pods := range got[1:] {
		e.identity.learnPods(pods)
	}
	e.add(at, got[0])
	texts, alerts := map[state][]string{}, map[state][]*alert{}
	worst := quiet
	for _, name := range e.names {
		if a, s, text := e.judgeName(name); s != quiet {
			worst = max(worst, s)
			texts[s] = append(texts[s], fmt.Sprintf("Alert %s %s.", name, text))
			alerts[s] = append(alerts[s], a)
		}
	}
	e.claimed = alerts[worst]
	result := guard.Found(rules.Evaluation{
		Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: cmp.Or(strings.Join(texts[worst], " "), "None of the alerts fires."),
		MeasuredValue: new(float64(len(texts[breached]))), Limit: new(0.0), ShownQueryNumber: 1,
	})
	if worst == beginning {
		result.Verdict, result.Sign, result.BakeEndVerdictIfInconclusive = rules.VerdictInconclusive, rules.SignDoubt, rules.VerdictHealthy
		result.AddSubject(rules.Figure{Title: "Alerts that are beginning", Value: float64(len(texts[beginning]))})
	} else if worst > beginning {
		e.markBreach(&result)
	}
	return result.Limited()
}

func (e *evidence) markBreach(result *guard.Finding) {
	result.Verdict = rules.VerdictBreached
	switch {
	case !slices.ContainsFunc(e.claimed, (*alert).isRecognized):
		result.Reason += " Its labels are " + e.claimed[0].unclearLabels + "."
		result.Note(guard.UnknownVersion, "It is unclear whether the alert is about this service. Set labels in the rule to say so.")
	case !e.settings.IsRaised:
		result.Note(guard.WeakSign, "An alert alone rolls nothing back.")
	}
}

func (e *evidence) judgeName(name string) (*alert, state, string) {
	s, text := e.judge(e.byName[name])
	if worse, text := e.judge(e.unclearByName[name]); worse > s {
		return e.unclearByName[name], worse, text
	}
	return e.byName[name], s, text
}

// judge continues the sentence "Alert HighErrorRate …".
func (e *evidence) judge(a *alert) (state, string) {
	fires, ordinary := a.firing.to.Equal(e.at), e.whyOrdinary(a)
	isOrdinary := guard.UsualAlert.Applies(ordinary != "")
	switch {
	case isOrdinary && fires:
		return ignored, "fires, but doesn't count: " + ordinary
	case isOrdinary:
		return quiet, ""
	case e.verifiesRollback && fires:
		return breached, "still fires"
	case fires && !guard.IsOnHold(e.symptomOf(a)):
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

// symptomOf returns the guards' facts about an alert that fires.
func (e *evidence) symptomOf(a *alert) guard.Symptom {
	untilOthersFire := min(rules.Duration(time.Minute), 4*e.settings.EvaluationInterval) // other services' alerts may be evaluated later
	return guard.Symptom{
		Lasted: e.at.Sub(a.firing.from), Patience: time.Duration(cmp.Or(e.settings.MinBreachDuration, untilOthersFire)),
		Age: e.at.Sub(e.deployedAt), TimeToStart: time.Duration(e.settings.WarmUpDuration),
	}
}

// whyOrdinary returns "" if the alert is news.
func (e *evidence) whyOrdinary(a *alert) string {
	switch {
	case a.firedBefore, !e.verifiesRollback && !a.active.from.After(e.deployedAt):
		return "it was active before the deployment"
	case a.flaps():
		return "it also fired without a deployment in the last week"
	}
	return ""
}
