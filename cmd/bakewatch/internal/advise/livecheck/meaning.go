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
	}
	return notes
}
