package resources

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// sign is one way to need too much. The first that is a breach leads.
type sign uint8

const (
	growingMemory sign = iota
	muchMemory
	muchCPU
	growingHandles
	manyHandles
	signs
)

type evidence struct {
	past

	fleet    *fleet
	meanLoad curve          // of the version's instances, since the deployment. That of a single one is too noisy.
	streaks  [signs]*streak // nil: it hasn't been seen
	leak     rules.TimeRange
}

// Learn implements adapter.Judge.
func (e *evidence) Learn(from *picture.Past) { e.fleet = e.learn(from) }

// FindLeak returns from when to when growing memory has been a breach, or zero.
func (e *evidence) FindLeak() rules.TimeRange { return e.leak }

// Focus implements adapter.Judge.
func (*evidence) Focus() picture.Focus { return picture.Focus{} }

// Judge implements adapter.Judge.
func (e *evidence) Judge(step *picture.Step) guard.Finding {
	if err := cmp.Or(step.Fleet.Err, step.Fleet.UsageErr, e.err); err != nil {
		return e.unjudged(rules.VerdictNoData, rules.DescribeQueryError(err))
	}
	if !e.HasPast() {
		return e.unjudged(rules.VerdictNoData, "No metrics of CPU or memory were found from before the deployment.")
	}
	own, control := e.split(e.fleet.add(step))
	e.meanLoad.add(step.At.Sub(e.deployedAt), e.step, &instance{now: [gauges]float64{load: usageOf(own)[load].mean()}})
	ofLevel, ofGrowth := e.timingOfLevel(), e.timingOfGrowth()
	ofSwings := timing{ofLevel.patience, swingSteps * e.step, ofLevel.afterglow}
	findings := []finding{
		e.follow(growingMemory, ofGrowth, e.judgeGrowth(memory, e.streaks[growingMemory], own, control)),
		e.follow(growingHandles, ofGrowth, e.judgeGrowth(handles, e.streaks[growingHandles], own, control)),
		e.follow(muchCPU, ofLevel, e.judgeCPU(own, control)),
		e.follow(muchMemory, ofSwings, e.judgeMemory(own, control)),
		e.follow(manyHandles, ofLevel, e.judgeHandles(own, control)),
	}
	findings = slices.DeleteFunc(findings, func(f finding) bool { return f.text == "" })
	if len(own) == 0 || len(findings) == 0 {
		return e.unjudged(rules.VerdictLowTraffic, fmt.Sprintf("CPU and memory are compared once an instance has served for %s.", rules.Duration(e.warmUp())))
	}
	return e.evaluate(findings, own)
}

// follow adds a finding to its streak, and returns the last harmful one while that is a breach.
func (e *evidence) follow(s sign, t timing, f finding) finding {
	f.sign = s
	if f.grade == harmful && e.streaks[s] == nil {
		e.streaks[s] = &streak{}
	}
	if e.streaks[s] != nil {
		e.streaks[s].add(e.fleet.At, f, t)
	}
	if !e.streaks[s].isBreach() {
		return f
	}
	if s == growingMemory && f.grade == harmful {
		e.leak = rules.TimeRange{From: cmp.Or(e.leak.From, e.fleet.At), To: e.fleet.At}
	}
	return e.streaks[s].last
}

// findBreach returns nil if there is none.
func (e *evidence) findBreach() *streak {
	for _, s := range e.streaks {
		if s.isBreach() {
			return s
		}
	}
	return nil
}

func (e *evidence) evaluate(findings []finding, own []*instance) guard.Finding {
	result := guard.Found(rules.Evaluation{
		Verdict: rules.VerdictHealthy, BakeEndVerdictIfInconclusive: rules.VerdictHealthy, MaxPower: rules.PowerAuto,
		Limit: new(1.0), Unit: string(quantity.UnitRatio),
	})
	worst := slices.MaxFunc(findings, finding.compare)
	switch breach := e.findBreach(); {
	case breach != nil:
		worst = breach.last
		result.Verdict = rules.VerdictBreached
		result.Reason = joinSentences(worst.text, e.yardsticks[worst.gauge].Describe(), describeOthers(findings, worst))
	case worst.grade == harmful:
		result.Verdict, result.Sign, result.Reason = rules.VerdictInconclusive, rules.SignDoubt, joinSentences(worst.text, describeOthers(findings, worst))
	case worst.grade == dearer:
		result.Sign = rules.SignRemark
		result.Reason = "It now costs more to run. " + describe(findings, func(f finding) bool { return f.grade == dearer })
	default:
		result.Reason = describe(findings, func(finding) bool { return true })
	}
	result.MeasuredValue = new(worst.share)
	e.addFigures(&result, worst, own)
	return result
}

func describeOthers(findings []finding, named finding) string {
	return describe(findings, func(f finding) bool {
		return f.sign != named.sign && (f.grade == harmful || f.grade == dearer && f.gauge != named.gauge)
	})
}

func describe(findings []finding, isWanted func(finding) bool) (text string) {
	for _, f := range findings {
		if isWanted(f) {
			text = joinSentences(text, f.text)
		}
	}
	return text
}

func joinSentences(all ...string) string {
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), " ")
}

// unjudged lets the version pass without a default rule, unless that has last seen a breach.
func (e *evidence) unjudged(verdict rules.Verdict, reason string) guard.Finding {
	for k, s := range e.streaks {
		if !s.isBreach() {
			e.streaks[k] = nil
		}
	}
	result := guard.Found(rules.Evaluation{Verdict: verdict, MaxPower: rules.PowerAuto, Reason: reason})
	if e.settings.Origin != "" && e.findBreach() == nil {
		result.Sign = rules.SignNotJudged
	}
	return result
}

// Testify implements guard.Witness. The time before and the old instances are part of what the rule expects.
func (e *evidence) Testify(c *guard.Case) {
	breach := e.findBreach()
	if breach == nil {
		return
	}
	f := breach.last
	c.Measure, c.Since = picture.Exhaustion, cmp.Or(f.since, breach.since)
	if f.gauge == cpu {
		c.Measure = picture.Cost
	}
	add := func(all []*instance, level picture.Level) {
		for _, i := range all {
			c.Instances = append(c.Instances, course.Instance{Name: i.Name, Host: i.Host, Level: level, StartedAt: i.BornAt})
			c.Now = c.Now.Plus(level)
		}
	}
	add(f.affected, picture.Level{Sum: 1, Count: 1})
	add(f.fine, picture.Level{Count: 1})
}

// split returns the version's instances that are warm, and other versions' busy ones. Without a label, the version's are
// those that started with it, if any did.
func (e *evidence) split(seen []*instance) (own, control []*instance) {
	isNew := func(i *instance) bool { return i.isSelected && i.IsNew && !i.BornAt.IsZero() }
	goesByStart := !e.labelsTell && slices.ContainsFunc(seen, isNew)
	for _, i := range seen {
		i.curve.add(e.ageOf(i), e.step, i)
		switch {
		case isNew(i) || i.isSelected && !goesByStart:
			age := min(e.ageOf(i), i.SeenAt.Sub(e.deployedAt))
			if !guard.ColdStart.Applies(age < e.warmUp()) {
				own = append(own, i)
			}
		case !e.fleet.countsRequests, i.now[load] >= max(minLoad, e.recent[load].mean()/4):
			control = append(control, i)
		}
	}
	return own, control
}
