package compare

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// quickPace tests a version's errors without any tolerance, beside its warm-up. If they don't fall, that test takes over.
type quickPace struct {
	judge   *eprocess.Judge
	trouble course.Points // from its first bad step on
	// hasSeenStart is false for a proxy, whose counts can't leave out the instances that a rollout adds.
	hasSeenStart bool
}

// FollowRollout tells the tests how far the deployment has come.
func (e *judge) FollowRollout(r rules.Rollout) { e.rollout = r }

// followPace keeps cold starts that follow each other from looking like steady errors.
func (e *judge) followPace(step *picture.Step) {
	q := e.atPlanCutoff.quick
	if q == nil {
		return
	}
	hasStart := slices.ContainsFunc(step.Fleet.Shares, func(s picture.Share) bool { return s.IsVersion && (s.IsNew || s.HasRestarted) })
	q.hasSeenStart = q.hasSeenStart || hasStart
	isAtStage := e.rollout.Stage != "" && step.At.After(e.rollout.StageStartedAt)
	mayStartUnseen := !q.hasSeenStart && !isAtStage && !e.rollout.HasEndedBy(step.At)
	replacesOldOnes := hasStart && !e.startFilter.CountsNewVersionOnly // so the share of errors rises, although each start fades
	if mayStartUnseen || replacesOldOnes {
		q.trouble = nil
	}
}

// addAtQuickPace follows the step of the tolerant test.
func (e *evidence) addAtQuickPace(version eprocess.Counts, controls []eprocess.Counts, sharedIncrease float64) {
	if e.warmUpAge() >= e.warmUp.Duration {
		e.quick = nil
	}
	q := e.quick
	if q == nil {
		return
	}
	if q.judge == nil {
		q.judge = eprocess.NewJudge(*e.judge.Config())
	}
	tolerance := e.ownTolerance()
	tolerance.Share = 0
	q.judge.SetTolerance(tolerance)
	q.judge.AddStep(version, controls, sharedIncrease)
	q.addTrouble(eprocess.Counts{}.Plus(version), e.stepDuration())

	level := q.trouble.Sum().Level
	isProven := q.judge.Finding().EValue >= e.requiredEValue()
	isSteady := q.trouble.IsSteady(time.Duration(e.Settings.WarmUpDuration), max(1, e.judge.Config().History.Dispersion))
	if isProven && isSteady && level.Mean() > e.shareOfEarlierStarts() {
		e.judge, e.quick = q.judge, nil
		e.warmUp.Duration, e.starts.isRetry = 0, false
	}
}

// addTrouble drops the steps before the trouble, which would make a fade look like a rise.
func (q *quickPace) addTrouble(c eprocess.Counts, span time.Duration) {
	q.trouble = append(q.trouble, course.Point{Level: picture.Level{Sum: c.Bad, Count: c.Total}, Span: span})
	for len(q.trouble) > 0 && q.trouble[0].Mean() <= course.Alike*q.trouble.Sum().Mean() {
		q.trouble = q.trouble[1:]
	}
}

// shareOfEarlierStarts is what they lead to expect at this age, with room for a worse one.
func (e *evidence) shareOfEarlierStarts() float64 {
	age := e.warmUpAge()
	share := 2 * course.LearnStart(course.EarlierStarts{Journal: e.warmUp.EarlierStartups}).Journal.ColdShareAt(age)
	if age < e.starts.habit.Duration {
		return max(share, e.starts.habit.Share)
	}
	return share
}
