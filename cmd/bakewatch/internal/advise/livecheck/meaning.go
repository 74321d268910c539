package livecheck

import (
	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
)

// NoteSurprises says where a valid plan may not do what its author expects. It needs no server.
func NoteSurprises(p rules.Plan) (notes []Finding) {
	for _, n := range planorigin.NotesOf(p.Origin) {
		notes = append(notes, Finding{Level: LevelNote, CheckName: "meaning", RuleName: n.Rule, Key: n.Key, Message: n.Message, Hint: n.Hint})
	}
	var unlisted []string
	for _, s := range p.Rules {
		note := func(f Finding) {
			f.RuleName = s.Name
			notes = append(notes, f)
		}
		margin := s.RegressionMargin
		isWide := margin.AbsoluteDifference > 0 || margin.Factor >= rules.DefaultRegressionMargin.Factor
		if isWide && !s.IsRaised && !s.MaxDecides && (s.Kind == "error-rate" || s.Kind == "latency") {
			note(newFinding(LevelNote, "meaning", "worse_by", "worse_by = %q is only a margin, so the guards may delay or excuse a rollback", margin).
				withHint(`to act without the waits and the checks of impact, write severity = "critical" into the rule`))
		}
		if span := findShortRange(p, s); span > 0 {
			note(newFinding(LevelNote, "query", "expr", "the range [%s] is too short for two samples, unless they come at least every %s", rules.Duration(span), rules.Duration(span/2)).
				withHint("write [1m] or [$window]"))
		}
		if s.Origin == rules.OriginAdded && !s.IsSideRule() {
			unlisted = append(unlisted, s.Name)
		}
	}
	if len(unlisted) > 0 && !p.MergesRules {
		notes = append(notes, newFinding(LevelNote, "meaning", "rule", "this list of rules drops the default ones: %s can only ask, and others that it lacks don't run", rules.JoinAnd(unlisted)).
			withHint(`to keep them, set edition = "2027" or merge_rules = true`))
	}
	return notes
}
