package blackbox

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/lessons"
)

type evidence struct {
	*rule
	lessons.Queue
	deployedAt, at   time.Time
	rollout          rules.Rollout
	verifiesRollback bool

	probes  map[string]*probe // by keyOf
	sorted  []*probe          // by target
	others  others
	claimed *probe // by the last evaluation; nil: none fails
}

func (r *rule) newEvidence(d rules.Deployment) *evidence {
	e := &evidence{rule: r, deployedAt: d.OccurredAt, rollout: rules.RolloutOf(d), probes: map[string]*probe{}}
	e.others.failing = map[string]otherFailure{}
	e.readPast(d)
	return e
}

// FollowRollout tells how far the deployment has come.
func (e *evidence) FollowRollout(r rules.Rollout) { e.rollout = r }

func timeOf(s rules.Sample) time.Time { return time.UnixMilli(int64(math.Round(1000 * s.Value))) }

// add takes what the runs have in common.
func (e *evidence) add(at time.Time, got []rules.QueryResult, common run) {
	e.at = at
	times, statuses := map[string]time.Time{}, map[string]status{}
	for _, s := range got[queryTime].Samples {
		times[keyOf(s.Labels)] = timeOf(s)
	}
	for _, s := range got[queryStatus].Samples {
		statuses[keyOf(s.Labels)] = status(s.Value)
	}
	e.addProbes(at, got[querySuccess].Samples)
	for _, s := range got[querySuccess].Samples {
		key, r := keyOf(s.Labels), common
		p := e.probes[key]
		isResult := s.Value == 0 || s.Value == 1
		if p == nil || !isResult {
			continue
		}
		r.at, r.isWell, r.status = times[key], s.Value == 1, statuses[key]
		r.isAfterCutover = common.isAfterCutover && r.at.After(e.cutover())
		r.isNearDeployment = common.isNearDeployment || e.isOfRollout(r.at)
		p.add(r)
	}
	e.others.add(at, e.withoutOwn(got[queryAllFailing]), e.withoutOwn(got[queryLastSuccesses]))
}

func (e *evidence) withoutOwn(ofAll rules.QueryResult) []rules.Sample {
	return slices.DeleteFunc(slices.Clone(ofAll.Samples), func(s rules.Sample) bool { return e.probes[keyOf(s.Labels)] != nil })
}

func (e *evidence) isOfRollout(at time.Time) bool {
	return at.After(e.deployedAt.Add(-lateEvent))
}

// state is what a probe says about the version, in ascending order.
type state uint8

const (
	useless state = iota
	well
	unseen // it hasn't run since the rollout
	missing
	beginning
	failedBefore
	doubted
	broken
)

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *evidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	e.claimed = nil
	if n := len(got[querySuccess].Samples); n > maxProbes {
		reason := fmt.Sprintf("The selector has %d probes, but at most %d are allowed. Select only those of this service.", n, maxProbes)
		return rules.Evaluation{Verdict: rules.VerdictNoData, MaxPower: rules.PowerAuto, Reason: reason, ShownQueryNumber: 1}
	}
	e.add(at, got, run{isAfterCutover: true})
	var worst *probe
	worstState, failing := useless, 0.0
	for _, p := range e.sorted {
		if !e.isCurrent(p) {
			continue
		}
		s := e.judge(p)
		if worst == nil || s > worstState {
			worst, worstState = p, s
		}
		if s >= beginning {
			failing++
		}
	}
	result := guard.Found(rules.Evaluation{Verdict: rules.VerdictNoData, MaxPower: rules.PowerAuto, Reason: "There is no series of its probes.", ShownQueryNumber: 1})
	if worst != nil {
		e.describe(&result, worst, worstState)
	}
	if result.Verdict != rules.VerdictNoData {
		result.MeasuredValue, result.Limit = &failing, new(0.0)
	}
	return result.Limited()
}

// isCurrent is false for a probe that had stopped before the deployment, or that goes on in another series.
func (e *evidence) isCurrent(p *probe) bool { return !p.isMissingAt(e.deployedAt) && !e.isReplaced(p) }

func (e *evidence) judge(p *probe) state {
	f := p.failure
	switch {
	case p.hasAlwaysFailed():
		return useless
	case p.isMissingAt(e.at):
		return missing
	case !p.lastAt.After(cmp.Or(e.cutover(), e.deployedAt)) && (f == nil || !f.wasBreach):
		return unseen
	case f == nil, e.verifiesRollback && f.inARow == 0 && f.last.Before(e.deployedAt.Add(likeOnset)):
		return well
	case e.verifiesRollback:
		return broken
	case !f.wasBreach && !e.hasLasted(p):
		return beginning
	}
	f.wasBreach = true
	switch {
	case !f.isOfBadPast && f.first.Before(e.deployedAt.Add(-rules.MaxDeployAnnouncementDelay)):
		return failedBefore
	case e.findDoubt(p) != (guard.Doubt{}):
		return doubted
	}
	return broken
}

func (e *evidence) hasLasted(p *probe) bool {
	f := p.failure
	hasFailedEnough := f.inARow >= failuresOfUnsteady
	if f.wasSteady || p.pause > likeOnset {
		hasFailedEnough = f.failed >= failuresInARow && float64(f.failed) >= flappingShare*float64(f.runs)
	}
	return hasFailedEnough && f.inARow > 0 && !guard.IsOnHold(e.symptomOf(p))
}

// symptomOf counts only the time that runs have shown, so missing data doesn't make a failure last.
func (e *evidence) symptomOf(p *probe) guard.Symptom {
	f := p.failure
	age := f.last.Sub(e.deployedAt)
	s := guard.Symptom{Lasted: min(age, f.last.Sub(f.first)), Patience: e.settings.Patience(), Age: age, TimeToStart: time.Duration(e.settings.WarmUpDuration)}
	if f.status.isLike(0) && !f.first.After(cmp.Or(e.cutover(), e.at).Add(likeOnset)) {
		s.UsualLength = time.Duration(usualGapFactor * float64(p.usualGap))
	}
	return s
}

func (e *evidence) describe(result *guard.Finding, p *probe, s state) {
	switch s {
	case useless:
		result.Sign, result.Reason = rules.SignNeverHadData, "The probe of "+p.target+" failed before the deployment too, so it says nothing about this version."
	case missing:
		result.Reason = "The probe of " + p.target + " has no result for " + formatDuration(e.at.Sub(p.lastAt)) + ". Check the prober."
	case unseen:
		result.Verdict, result.Sign, result.Reason = rules.VerdictInconclusive, rules.SignDoubt, "The probe of "+p.target+" hasn't run since the rollout."
	case well:
		result.Verdict, result.Reason = rules.VerdictHealthy, "Its probes succeed."
		if remark := e.findRemark(); remark != "" {
			result.Sign, result.Reason = rules.SignRemark, remark
		}
	case beginning:
		e.claimed = p
		result.Verdict, result.Sign, result.Reason = rules.VerdictInconclusive, rules.SignDoubt, p.describe()
	case failedBefore, doubted, broken:
		e.claimed = p
		result.Verdict, result.Reason, result.BeganBefore = rules.VerdictBreached, p.describe(), s == failedBefore
		if s != broken {
			result.Doubts = []guard.Doubt{e.findDoubt(p)}
		}
	}
}

// findRemark returns what a pass should mention, or "".
func (e *evidence) findRemark() string {
	for _, p := range e.sorted {
		switch {
		case p.endedBreach != "":
			return p.endedBreach
		case p.hasAlwaysFailed() && p.lastAt.After(e.deployedAt):
			return "The probe of " + p.target + " wasn't judged: it failed before the deployment too."
		}
	}
	return ""
}

func formatDuration(d time.Duration) string {
	return phrase.Seconds(max(time.Second, d))
}
