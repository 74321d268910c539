package watcher

import (
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/rules"
)

// Callers and the service's own counters of failures are read beside the rules. The journal keeps what is found there, and the
// watch gains a rule that claims it. Only a remark goes to chat as it is.

// NoteTopicOwnSigns names counters of failures that have risen.
const NoteTopicOwnSigns NoteTopic = "own-signs"

// Findings are those of one look at callers, or at counters.
type Findings struct {
	WatchSeq uint64
	// Callers have got worse, or have recovered.
	Callers []callers.Finding
	// Counters are all that are raised now. It is nil if they weren't read.
	Counters *[]ownsigns.Sign
}

func newFindingsNote(l Lane, in LaneInput) (Entry, bool) {
	w, found := l.OpenWatch, in.Findings
	switch {
	case w == nil || found == nil || found.WatchSeq != w.Seq:
		return Entry{}, false
	case found.Counters != nil:
		return w.newCountersNote(*found.Counters, !w.hasRuleThatSeesErrors(in.LastEvaluations))
	}
	e := Entry{Kind: EntryNoted, NoteTopic: callers.Topic}
	e.Callers = slices.DeleteFunc(slices.Clone(found.Callers), func(f callers.Finding) bool { return slices.ContainsFunc(w.Callers, f.IsSameAs) })
	if w.Plan.OnlyTellsOfCallers {
		e.Text = callers.Describe(callers.ListOpen(e.Callers))
	}
	return e, len(e.Callers) > 0
}

// newCountersNote tells of a remark once. A claim is followed, because it ends when its counter falls.
func (w *Watch) newCountersNote(raised []ownsigns.Sign, areClaims bool) (Entry, bool) {
	e := Entry{Kind: EntryNoted, NoteTopic: NoteTopicOwnSigns}
	for _, s := range w.OwnSigns {
		if s.IsClaim && !slices.ContainsFunc(raised, s.HasSameCounter) {
			s.IsClaim, s.HasFallen = false, true
			e.OwnSigns = append(e.OwnSigns, s)
		}
	}
	room := ownsigns.MaxSigns - len(w.OwnSigns)
	for _, s := range raised {
		i := slices.IndexFunc(w.OwnSigns, s.HasSameCounter)
		if i < 0 {
			room--
		}
		isNews := i < 0 && room >= 0 || i >= 0 && w.OwnSigns[i].HasFallen
		if !isNews {
			continue
		}
		s.IsClaim = areClaims
		e.OwnSigns = append(e.OwnSigns, s)
		if !areClaims {
			e.Text = strings.TrimSpace(e.Text + " " + s.Text + " " + s.Ordinary)
		}
	}
	return e, len(e.OwnSigns) > 0
}

func (w *Watch) hasRuleThatSeesErrors(evaluations []rules.Evaluation) bool {
	return slices.ContainsFunc(w.Plan.Rules, func(spec rules.RuleSpec) bool {
		e := evaluationOfRule(spec.Name, evaluations)
		return spec.Kind == "error-rate" && e.Verdict != rules.VerdictNoData
	})
}

func applyFindings(w *Watch, e Entry) {
	w.Callers, w.OwnSigns = callers.Merge(w.Callers, e.Callers), ownsigns.Merge(w.OwnSigns, e.OwnSigns)
	if len(callers.ListOpen(e.Callers)) > 0 && e.Text == "" {
		w.Plan = withRuleOfKind(w.Plan, callers.Kind)
	}
	if len(ownsigns.ListClaims(e.OwnSigns)) > 0 {
		w.Plan = withRuleOfKind(w.Plan, ownsigns.Kind)
	}
}

// predatesFinding reports whether the round lacks the rule that the watch has just gained.
func predatesFinding(w *Watch, round *EvaluationRound) bool {
	return len(w.Callers)+len(w.OwnSigns) > 0 && len(round.Evaluations) < len(w.Plan.Rules)
}

// withRuleOfKind adds one that may ask, and is enforced as far as the plan's others are.
func withRuleOfKind(plan *rules.Plan, kind string) *rules.Plan {
	added := rules.RuleSpec{Name: kind, Kind: kind, Severity: rules.SeverityWarning, EnforcementMode: rules.ModeShadow}
	for _, spec := range plan.Rules {
		if spec.Kind == kind {
			return plan
		}
		if spec.Name == kind {
			added.Name = kind + " (found)"
		}
		if spec.EnforcementMode.MaxPower() > added.EnforcementMode.MaxPower() {
			added.EnforcementMode = spec.EnforcementMode
		}
	}
	changed := *plan
	changed.Rules = append(slices.Clip(plan.Rules), added)
	return &changed
}
