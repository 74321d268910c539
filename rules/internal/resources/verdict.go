package resources

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	defaultCPUFactor = 1.5
	minExtraCores    = 0.01 // for each instance
	// patientSteps is the least warm-up of an instance, and how long a finding must last by default.
	patientSteps = 5
)

type evidence struct {
	*rule

	deployedAt time.Time
	labelsTell bool
	pastErr    error
	badAt      time.Time // the last step of a bad version, which stays in rates for their span

	recent      usage   // before the deployment
	byAge       []usage // by steps since an earlier start
	countBefore int

	fleet       fleet
	worseSince  time.Time
	worseAt     time.Time
	wasBreached bool // and not healthy since
}

// finding is about one resource. It is zero if that wasn't measured.
type finding struct {
	share    float64 // of what is allowed
	text     string
	isRemark bool // it is more than usual, but does no harm
}

func (f finding) isBreach() bool { return f.share > 1 && !f.isRemark }

// Focus implements picture.Judge.
func (*evidence) Focus() picture.Focus { return picture.Focus{} }

// Judge implements picture.Judge.
func (e *evidence) Judge(step *picture.Step) rules.Evaluation {
	if err := cmp.Or(step.Fleet.Err, step.Fleet.UsageErr, e.pastErr); err != nil {
		return e.unjudged(rules.VerdictNoData, rules.DescribeQueryError(err))
	}
	if !e.HasPast() {
		return e.unjudged(rules.VerdictNoData, "No metrics of CPU or memory were found from before the deployment.")
	}
	own, control := e.split(e.fleet.add(step))
	worst, other := e.judgeCPU(own, control), e.judgeMemory(own, control)
	if other.isBreach() && (!worst.isBreach() || other.share > worst.share) {
		worst, other = other, worst
	}
	share := max(worst.share, other.share)
	if share == 0 {
		return e.unjudged(rules.VerdictLowTraffic, fmt.Sprintf("CPU and memory are compared once an instance has served for %s.", rules.Duration(e.warmUp())))
	}
	result := rules.Evaluation{
		Verdict: e.decide(step.At, worst.isBreach()), BakeEndVerdictIfInconclusive: rules.VerdictHealthy, MaxPower: rules.PowerAuto,
		Reason: strings.TrimSpace(worst.text + " " + other.text), MeasuredValue: &share, Limit: new(1.0), Unit: string(quantity.UnitRatio),
	}
	switch result.Verdict {
	case rules.VerdictBreached:
		e.wasBreached, result.Attribution.Cause = true, rules.CauseThisDeployment
	case rules.VerdictInconclusive:
		result.Sign = rules.SignDoubt
	default:
		if worst.isRemark || other.isRemark {
			result.Sign, result.Reason = rules.SignRemark, describeRemarks(worst, other)
		}
	}
	return result
}

func describeRemarks(findings ...finding) string {
	text := "It now costs more to run."
	for _, f := range findings {
		if f.isRemark {
			text += " " + f.text
		}
	}
	return text
}

// limitsCPU reports whether people have asked for this rule. Users don't feel more CPU.
func (e *evidence) limitsCPU() bool {
	return e.settings.Origin == "" || e.settings.Severity > rules.SeverityInfo
}

func (e *evidence) decide(at time.Time, isWorse bool) rules.Verdict {
	if !isWorse && e.wasBreached && at.Sub(e.worseAt) <= e.span {
		return rules.VerdictInconclusive // the rate of a series that has ended falls for so long
	}
	if !isWorse {
		e.worseSince, e.wasBreached = time.Time{}, false
		return rules.VerdictHealthy
	}
	e.worseSince, e.worseAt = cmp.Or(e.worseSince, at), at
	// A short burst stays in a rate for its whole span.
	if e.wasBreached || at.Sub(e.worseSince) >= cmp.Or(time.Duration(e.settings.MinBreachDuration), max(patientSteps*e.step, e.span+2*e.step)) {
		return rules.VerdictBreached
	}
	return rules.VerdictInconclusive
}

// unjudged lets the version pass without a default rule, unless that has last seen a breach.
func (e *evidence) unjudged(verdict rules.Verdict, reason string) rules.Evaluation {
	result := rules.Evaluation{Verdict: verdict, MaxPower: rules.PowerAuto, Reason: reason}
	if e.worseSince = (time.Time{}); e.settings.Origin != "" && !e.wasBreached {
		result.Sign = rules.SignNotJudged
	}
	return result
}

func (e *evidence) warmUp() time.Duration {
	return max(time.Duration(e.settings.WarmUpDuration), patientSteps*e.step, e.span)
}

func (e *evidence) ageOf(i *instance) time.Duration {
	return max(0, i.seenAt.Sub(cmp.Or(i.bornAt, e.deployedAt)))
}

// split returns the version's instances that are warm, and the usage of other versions' busy ones. Without a label,
// the version's are those that started with it, if any did.
func (e *evidence) split(seen []*instance) (own []*instance, control usage) {
	isNew := func(i *instance) bool { return i.isSelected && i.bornAt.After(e.surelyBefore()) }
	goesByStart := !e.labelsTell && slices.ContainsFunc(seen, isNew)
	for _, i := range seen {
		switch {
		case isNew(i) || i.isSelected && !goesByStart:
			if i.recordMemory(e.ageOf(i), e.step); min(e.ageOf(i), i.seenAt.Sub(e.deployedAt)) >= e.warmUp() {
				own = append(own, i)
			}
		case i.requests >= max(minLoad, e.recent.requests/e.recent.readings/4):
			control.add(i)
		}
	}
	return own, control
}

// judgeCPU compares with the most of: the time before, earlier instances of the same age, and other versions now.
func (e *evidence) judgeCPU(own []*instance, control usage) finding {
	var now usage
	usual := 0.0
	for _, i := range own {
		if i.cores > 0 && i.requests >= minLoad {
			now.add(i)
			usual += max(e.recent.coresFor(i)+e.extraCoresAtAge(i), control.coresFor(i))
		}
	}
	if now.readings == 0 || e.recent.cores == 0 {
		return finding{}
	}
	if int(now.readings) < e.countBefore { // the leader may be among the few
		usual = max(usual, e.recent.mostCores+usual*(1-1/now.readings))
	}
	allowed := max(usual*cmp.Or(e.settings.RegressionMargin.Factor, defaultCPUFactor), usual+minExtraCores*now.readings)
	text := fmt.Sprintf("A request takes %s of CPU. Usual at this load: up to %s.",
		quantity.Format(now.cores/now.requests, quantity.UnitSeconds), quantity.Format(usual/now.requests, quantity.UnitSeconds))
	return finding{share: now.cores / allowed, text: text, isRemark: now.cores > allowed && !e.limitsCPU()}
}

// extraCoresAtAge is what earlier instances needed beyond the usual while they were as young, as for compiling.
func (e *evidence) extraCoresAtAge(i *instance) float64 {
	young := e.atAge(e.ageOf(i))
	if young.cpuReadings == 0 {
		return 0
	}
	then := &instance{requests: young.requests / young.readings}
	return max(0, young.coresFor(then)-e.recent.coresFor(then)) * young.loadFactor(i)
}
