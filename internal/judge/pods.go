package judge

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// JudgesPods reports whether the rule is of rules.KindPods.
func (r *Rule) JudgesPods() bool { return r.Kind == rules.KindPods }

// findPods returns the rule pods, if it knows the version's.
func (s signs) findPods() (pods judged, isFound bool) {
	for _, j := range s {
		if j.rule.JudgesPods() && (j.MeasuredValue != nil || j.Verdict == rules.VerdictBreached) {
			return j, true
		}
	}
	return judged{}, false
}

func (s signs) casesOfPods() []*guard.Case {
	if pods, isFound := s.findPods(); isFound && pods.rule.Case != nil {
		return []*guard.Case{pods.rule.Case}
	}
	return nil
}

// noteDoubtsOfPods keeps a rule that sees the pods only from outside from being surer than Kubernetes.
func (s signs) noteDoubtsOfPods(outside judged) {
	pods, isFound := s.findPods()
	_, readsScrapes := As[scrapeReader](outside.rule)
	switch {
	case !isFound:
	case pods.Verdict == rules.VerdictBreached && pods.rule.wasDeniedRollbacks:
		formerLimit.Limit(outside.Evaluation)
	case pods.Sign == rules.SignDoubt:
		outside.rule.Case.Start.ArePodsUndecided = readsScrapes || outside.Sign == rules.SignWorkStopped || *pods.MeasuredValue == 0
	}
}

// noteReadyPods is for the case of a rule about instances.
func (s signs) noteReadyPods(r *Rule, c *guard.Case) {
	pods, isFound := s.findPods()
	scrapes, readsScrapes := As[scrapeReader](r)
	if isFound && pods.Verdict == rules.VerdictHealthy && readsScrapes && scrapes.HasOnlyFailedScrapes() {
		c.Loss.AreServing = true
		c.Start = course.Start{}
	}
}

type scrapeReader interface{ HasOnlyFailedScrapes() bool }

// excuseUnknownPods lets a plan pass as it would without the rule, if that leaves one that a pass can rest on.
func (s signs) excuseUnknownPods() {
	hasOther := slices.ContainsFunc(s, func(j judged) bool {
		return !j.rule.JudgesPods() && !j.rule.IsSideRule() && j.Sign != rules.SignNotJudged
	})
	for _, j := range s {
		if hasOther && j.rule.JudgesPods() && j.rule.origin != "" && guard.RuleWithoutData.Applies(j.Sign == rules.SignNeverHadData) {
			j.Sign = rules.SignNotJudged
		}
	}
}
