package pods

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *evidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	e.at, e.onset = at, time.Time{}
	problem := e.findProblem(got[problemResult])
	if problem != nil && problem["reason"] != "FailedCreate" {
		return e.judgeWithoutPods("Pod state is unknown. " + problem["message"])
	}
	e.read(got)
	if e.collectExcuses(); !at.After(e.deployedAt) {
		return e.doubt("Not evaluated yet.")
	}
	result := e.judgePods()
	if problem != nil && result.Verdict != rules.VerdictBreached && (len(e.own) == 0 || !e.rollout.HasEndedBy(at)) {
		refused := e.doubt("Kubernetes refuses to create pods" + quote(problem["message"]) + ".")
		if result = refused; at.Sub(e.problemSince) >= e.patience {
			result = e.blameCluster(refused.Reason)
		}
	}
	if len(e.own) > 0 {
		result.MeasuredValue = new(float64(len(where(e.own, isReady))))
	}
	return result
}

func (e *evidence) findProblem(result rules.QueryResult) map[string]string {
	for _, s := range result.Samples {
		if s.Value > 0 && isSameRevision(cmp.Or(s.Labels["version"], e.version), e.version) {
			if e.problem != s.Labels["reason"] {
				e.problem, e.problemSince = s.Labels["reason"], e.at
			}
			return s.Labels
		}
	}
	e.problem = ""
	return nil
}

// judgeWithoutPods lets other rules stand in only if no pod of the version was ever in sight, and none is expected.
func (e *evidence) judgeWithoutPods(reason string) rules.Evaluation {
	result := rules.Evaluation{Verdict: rules.VerdictNoData, MaxPower: rules.PowerAuto, Reason: strings.TrimSpace(reason)}
	switch {
	case e.problem == "unseen" && e.at.Sub(e.problemSince) >= e.patience:
	case e.problem == "unseen", e.problem == "unread":
		return e.doubt(result.Reason)
	case e.firstStartAt.IsZero():
		result.Sign = rules.SignNeverHadData
	}
	return result
}

func (*evidence) doubt(reason string) rules.Evaluation {
	return rules.Evaluation{Verdict: rules.VerdictInconclusive, Sign: rules.SignDoubt, MaxPower: rules.PowerAuto, Reason: reason}
}

func (e *evidence) judgePods() rules.Evaluation {
	if len(e.own) == 0 {
		return e.judgeWithoutPods("No pod of this version is known.")
	}
	lasting := where(e.own, func(p *pod) bool { return p.isLasting })
	failing := where(lasting, func(p *pod) bool { return p.symptom != heldUp && p.symptom != starting })
	waiting := where(lasting, func(p *pod) bool { return p.symptom == heldUp || p.symptom == starting })
	troubled := where(e.own, func(p *pod) bool { return p.symptom != "" })
	switch isRollingOut := !e.rollout.HasEndedBy(e.at); {
	case e.areEnough(failing):
		return e.blameVersion(failing)
	case e.areMany(waiting), isRollingOut && len(waiting) > 0:
		return e.blameCluster(e.describe(waiting))
	case len(e.evicted) >= 3 && e.areMany(e.evicted):
		return e.blameCluster(fmt.Sprintf("%d pods were evicted. %s", len(e.evicted), e.evicted[0].describe()))
	case e.areMany(where(failing, isDown)):
		result := e.blameVersion(failing)
		result.LimitPower(rules.PowerNotify, "It is only one pod, so its node may be the cause.")
		return result
	case e.areMany(troubled), slices.ContainsFunc(troubled, func(p *pod) bool { return p.crashes.count() >= 2 }):
		return e.doubt(e.describe(troubled))
	}
	reason := fmt.Sprintf("%d of %s ready.", len(where(e.own, isReady)), countPods(e.own))
	if len(troubled) > 0 {
		reason += " " + troubled[0].describe()
	}
	return rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: reason}
}

func (e *evidence) areMany(some []*pod) bool { return 4*len(some) >= len(e.own) }

// areEnough takes all of the version's pods, or two, or one that crashed three times. A single crash is never enough.
func (e *evidence) areEnough(failing []*pod) bool {
	switch {
	case slices.ContainsFunc(failing, func(p *pod) bool { return p.hasCrashed() && p.crashes.count() >= 3 }):
		return true
	case len(failing) == 1:
		return len(e.own) == 1 && (!failing[0].hasCrashed() || failing[0].crashes.count() >= 2)
	}
	return e.areMany(failing)
}

func (e *evidence) describe(some []*pod) string {
	first := slices.MaxFunc(some, func(a, b *pod) int { return a.crashes.count() - b.crashes.count() })
	alike := where(e.own, func(p *pod) bool { return p.symptom == first.symptom })
	return fmt.Sprintf("%d of %s %s. %s", len(alike), countPods(e.own), first.symptom, first.describe())
}

func (e *evidence) blameCluster(reason string) rules.Evaluation {
	const why = "The pods wait for something outside the release."
	result := rules.Evaluation{
		Verdict: rules.VerdictBreached, MaxPower: rules.PowerNotify, MaxPowerReason: "No pod has failed by itself.", Reason: reason,
		Attribution: rules.BreachAttribution{Cause: rules.CauseAffectsAllVersions, Reasons: []string{why}},
	}
	if slices.ContainsFunc(e.own, isReady) || e.doesEarlierServe() {
		result.Sign = rules.SignHeldUp
	}
	return result
}

func (e *evidence) blameVersion(failing []*pod) rules.Evaluation {
	result := rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: e.describe(failing)}
	e.onset = latest(e.deployedAt, slices.MinFunc(failing, func(a, b *pod) int { return a.since.Compare(b.since) }).since)
	if reason := e.findReasonToAsk(failing); reason != "" {
		result.LimitPower(rules.PowerAsk, reason)
	}
	for _, p := range failing {
		if excuse, is := e.excuses[p.symptom.family()]; is {
			result.LimitPower(excuse.most, excuse.reason)
		}
	}
	return result
}

func (e *evidence) doesEarlierServe() bool { return slices.ContainsFunc(e.earlier, isReady) }

func isReady(p *pod) bool { return p.isReady }
func isDown(p *pod) bool  { return !p.isReady && !p.hasCrashed() }

func where(pods []*pod, is func(*pod) bool) []*pod {
	return slices.DeleteFunc(slices.Clone(pods), func(p *pod) bool { return !is(p) })
}

func countPods(pods []*pod) string { return quantity.FormatCountWithNoun(float64(len(pods)), "pods") }
