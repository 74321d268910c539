package record

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// watchedPlan is what records need of a watch's plan.
type watchedPlan struct {
	WatchSeq    uint64           `json:"watch"`
	OpenedAt    time.Time        `json:"at"`
	Hash        string           `json:"hash,omitempty"`
	Rules       []watchedRule    `json:"rules"`
	Definitions []ruleDefinition `json:"definitions"` // of the rules; watches of one plan share them
}

type watchedRule struct {
	Name         string                `json:"name"`
	Mode         rules.EnforcementMode `json:"mode,omitempty"`
	Severity     rules.Severity        `json:"severity"`
	GrantedPower rules.Power           `json:"power,omitempty"`
}

// ruleDefinition is a hash of a rule's name and of what it measures.
type ruleDefinition uint32

// newWatchedPlan takes an `opened` entry, and the plan of the watch before it or nil.
func newWatchedPlan(e watcher.Entry, before *watchedPlan) *watchedPlan {
	p := &watchedPlan{WatchSeq: e.Seq, OpenedAt: e.At, Hash: e.Plan.Hash}
	for _, spec := range e.Plan.Rules {
		p.Rules = append(p.Rules, watchedRule{spec.Name, spec.EnforcementMode, cmp.Or(spec.Severity, rules.SeverityCritical), powerGrantedToRuleByPlan(e, spec)})
	}
	if before != nil && p.Hash != "" && before.Hash == p.Hash && len(before.Rules) == len(p.Rules) {
		p.Definitions = before.Definitions
		return p
	}
	for _, spec := range e.Plan.Rules {
		p.Definitions = append(p.Definitions, newRuleDefinition(spec))
	}
	return p
}

// isNewerThan takes nil for no plan.
func (p *watchedPlan) isNewerThan(other *watchedPlan) bool {
	if p == nil {
		return false
	}
	return other == nil || p.WatchSeq > other.WatchSeq
}

// newRuleDefinition leaves out the rule's mode and severity, so that it keeps its record when they change.
func newRuleDefinition(spec rules.RuleSpec) ruleDefinition {
	spec.EnforcementMode, spec.Severity, spec.OnNoData, spec.ReferenceServices, spec.LoadTestSummary = 0, 0, 0, nil, nil
	spec.Origin, spec.IsRaised = "", false
	spec.IsLimitOverWindow = false
	spec.ForeignPlaceholder = ""
	spec.JudgesRoutes, spec.WarmUpSource = false, ""
	text, err := json.Marshal(spec.WithoutFormerFields())
	if err != nil {
		text = []byte(spec.Name + ": " + err.Error())
	}
	sum := sha256.Sum256(text)
	return ruleDefinition(binary.BigEndian.Uint32(sum[:]))
}

// powerGrantedToRuleByPlan returns the power that the plan's authority grants to a breach of the rule.
func powerGrantedToRuleByPlan(opened watcher.Entry, spec rules.RuleSpec) rules.Power {
	c := authority.RulingInput{Deployment: *opened.Deployment, Plan: *opened.Plan, Now: opened.At}
	breach := rules.Evaluation{RuleName: spec.Name, Verdict: rules.VerdictBreached, Attribution: rules.BreachAttribution{Cause: rules.CauseThisDeployment}}
	return authority.FindAuthorityForBreach(c, breach).Power
}
