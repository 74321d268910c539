package judge

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// joinCases adds to each claim what the rules about instances and pods have seen. It reads no result of the guards.
func (s signs) joinCases(release course.Release) {
	if !slices.ContainsFunc(s, func(j judged) bool { return j.rule.Case != nil }) {
		return
	}
	ofPods, ofInstances := s.casesOfPods(), s.casesOfInstances(release)
	for _, j := range s {
		c := j.rule.Case
		switch {
		case c == nil, j.rule.JudgesPods():
		case j.rule.Kind == rules.KindInstances && c.Measure != picture.Errors:
			c.Underlying = ofPods
		default:
			c.Underlying = slices.Concat(ofPods, ofInstances)
		}
		if c != nil && c.Measure == picture.MissingRequests {
			s.noteSecondWitness(j)
		}
		if c != nil && (c.Measure == picture.MissingRequests || j.rule.Kind == rules.KindInstances) {
			s.noteDoubtsOfPods(j)
		}
	}
	s.joinProbes()
}

// shareLeak lets a leak foretell the deaths of instances, from their next step on.
func (s signs) shareLeak() {
	for _, finder := range s {
		leaking, is := finder.rule.judge.(interface{ FindLeak() rules.TimeRange })
		if !is || finder.rule.Group.Members[0].Baseline != nil {
			continue
		}
		for _, j := range s {
			if follower, is := j.rule.judge.(interface{ FollowLeak(rules.TimeRange) }); is && !leaking.FindLeak().From.IsZero() {
				follower.FollowLeak(leaking.FindLeak())
			}
		}
	}
}

// casesOfInstances includes those that are down too briefly, or are too few, for a claim of their own.
func (s signs) casesOfInstances(release course.Release) (cases []*guard.Case) {
	for _, j := range s {
		if j.rule.Kind != rules.KindInstances || j.rule.Err != nil {
			continue
		}
		c := j.rule.Case
		if c == nil || c.Measure == picture.Errors {
			c = j.rule.describeInstances(release)
		}
		s.noteReadyPods(j.rule, c)
		if c.Measure != picture.Unnamed && !c.Loss.AreSidecars {
			cases = append(cases, c)
		}
	}
	return cases
}

func (r *Rule) describeInstances(release course.Release) *guard.Case {
	c := &guard.Case{Account: course.Account{Release: release}}
	if witness, is := r.judge.(guard.Witness); is {
		witness.Testify(c)
	}
	return c
}

// noteSecondWitness takes a rule that may roll back, and sees harm in the same minutes in which work has stopped.
func (s signs) noteSecondWitness(work judged) {
	i := slices.IndexFunc(s, func(j judged) bool {
		isSure := j.rule.mayRollBack && j.MaxPower == rules.PowerAuto
		return j.Harm != "" && isSure && j.EvaluatedInstant.Equal(work.EvaluatedInstant)
	})
	if i >= 0 && work.Sign == rules.SignWorkStopped {
		work.rule.Case.Loss.IsOnlyMissing = false
		work.Reason += " " + s[i].Harm
	}
}
