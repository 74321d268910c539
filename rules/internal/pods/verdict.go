package pods

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *evidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	e.at, e.claim = at, claim{}
	problem := e.findProblem(got[problemResult])
	if problem != nil && problem["reason"] != failedCreate {
		e.downSince = time.Time{}
		return e.judgeWithoutPods("Pod state is unknown. " + problem["message"])
	}
	e.read(got)
	if !at.After(e.deployedAt) {
		return e.doubt("Not evaluated yet.")
	}
	result := e.judgePods()
	if problem != nil && result.Verdict != rules.VerdictBreached && (len(e.own) == 0 || !e.rollout.HasEndedBy(at)) {
		result = e.doubt("Kubernetes refuses to create pods" + quote(problem["message"]) + ".")
		if !guard.IsOnHold(guard.Symptom{Lasted: at.Sub(e.problemSince), Patience: e.patience}) {
			refusal, _, _ := strings.Cut(quote(problem["message"]), ".") // the rest differs from service to service
			result = e.breach(claim{since: latest(e.deployedAt, e.problemSince), obstacle: recognize(failedCreate, problem["message"])}, symptom(refusal), result.Reason)
		}
	}
	if len(e.own) > 0 {
		result.MeasuredValue = new(float64(len(where(e.own, isReady))))
		result.Figures = append(result.Figures, e.countCrashes())
	}
	return result
}

// countCrashes is what a plot must show of pods that crash, because those are ready in between.
func (e *evidence) countCrashes() rules.Figure {
	f := rules.Figure{Title: "Crashes of pods", IsSubject: slices.ContainsFunc(e.own, (*pod).hasCrashed)}
	for _, p := range e.own {
		f.Value += float64(p.crashes.count())
	}
	return f
}

func (e *evidence) findProblem(result rules.QueryResult) map[string]string {
	for _, s := range result.Samples {
		if s.Value > 0 && versionname.IsSameDeployment(cmp.Or(s.Labels["version"], e.version), e.version) {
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
		return e.breachBy(failing)
	case e.areMany(waiting), isRollingOut && len(waiting) > 0:
		return e.breachBy(waiting)
	case len(e.evicted) >= 3 && e.areMany(e.evicted):
		result := e.breach(e.claimAbout(e.evicted), wereEvicted, fmt.Sprintf("%d pods %s. %s", len(e.evicted), wereEvicted, e.evicted[0].describe()))
		result.AddSubject(rules.Figure{Title: "Evicted pods", Value: float64(len(e.evicted))})
		return result
	case e.areMany(where(failing, isDown)):
		c := e.claimAbout(failing)
		c.isOnePod = true
		return e.breach(c, findWorst(failing).symptom, e.describe(failing))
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

func findWorst(some []*pod) *pod {
	return slices.MaxFunc(some, func(a, b *pod) int { return a.crashes.count() - b.crashes.count() })
}

func (e *evidence) describe(some []*pod) string {
	first := findWorst(some)
	alike := where(e.own, func(p *pod) bool { return p.symptom == first.symptom })
	return fmt.Sprintf("%d of %s %s. %s", len(alike), countPods(e.own), first.symptom, first.describe())
}

// claimAbout has an obstacle only if no pod has failed by itself.
func (e *evidence) claimAbout(some []*pod) claim {
	c := claim{pods: some, since: latest(e.deployedAt, first(some).since)}
	if all(some, func(p *pod) bool { return p.obstacle != ofRelease }) {
		c.obstacle = first(some).obstacle
	}
	return c
}

func (e *evidence) breach(c claim, s symptom, reason string) rules.Evaluation {
	e.claim = c
	result := rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: reason, Symptom: string(s)}
	if c.obstacle == ofCluster && e.downSince.IsZero() {
		result.Sign = rules.SignHeldUp
	}
	return result
}

func (e *evidence) breachBy(some []*pod) rules.Evaluation {
	return e.breach(e.claimAbout(some), findWorst(some).symptom, e.describe(some))
}

func (e *evidence) doesEarlierServe() bool { return slices.ContainsFunc(e.earlier, isReady) }

func isReady(p *pod) bool { return p.isReady }
func isDown(p *pod) bool  { return !p.isReady && !p.hasCrashed() }

func where(pods []*pod, is func(*pod) bool) []*pod {
	return slices.DeleteFunc(slices.Clone(pods), func(p *pod) bool { return !is(p) })
}

func all(pods []*pod, is func(*pod) bool) bool { return len(where(pods, is)) == len(pods) }

func countPods(pods []*pod) string { return quantity.FormatCountWithNoun(float64(len(pods)), "pods") }
