package configs

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
)

// This file has what check notes about a valid plan, where only the written keys tell.

func (l *planLoader) note(rule, key, message, hint string) {
	l.notes = append(l.notes, planorigin.Note{Rule: rule, Key: key, Message: message, Hint: hint})
}

// noteKeysWithoutEffect takes the rule's table before any default is added.
func (l *planLoader) noteKeysWithoutEffect(t strict.Table, s rules.RuleSpec, options rules.ComponentOptions) {
	if !l.componentCatalog.KeepsSources || s.Origin != "" {
		return
	}
	if t.HasKey("window") {
		l.noteWindow(s, options)
	}
	if t.HasKey("severity") && s.Severity == rules.SeverityCritical && s.EnforcementMode == rules.ModeShadow && t.HasKey("mode") {
		l.note(s.Name, "severity", `severity has no effect on what happens, because the rule's mode is "shadow"`, "remove one of them")
	}
}

func (l *planLoader) noteWindow(s rules.RuleSpec, options rules.ComponentOptions) {
	lookback, looksBack := options.(rules.OptionsWithLookback)
	switch bake := l.decodedPlanFile.BakeDuration; {
	case s.Kind == "query" && s.EvaluationMethod != "" && looksBack && lookback.Lookback(s.Window) == 0:
		l.note(s.Name, "window", "window has no effect, because expr has no $window, so one high value is a breach", fmt.Sprintf("write [$window] in expr, or for = %q", s.Window))
	case !looksBack && traitsOfOptions(options).IgnoresWindow:
		l.note(s.Name, "window", "window has no effect, because only the rule's current value counts", "remove it. To outlast a short breach, write for")
	case judgesRequestsByTest(s) && !hasMax(s):
		l.note(s.Name, "window", "window sets no limit without max: the comparison counts from the start of the regression", "set max, or remove window")
	case s.MaxDecides && s.Window > bake:
		l.note(s.Name, "window", fmt.Sprintf("window (%s) is longer than bake (%s), so a version that is a little above max is found only after the bake is extended", s.Window, bake),
			"set a shorter window or a longer bake")
	}
}

func (l *planLoader) listNotes() []planorigin.Note {
	if !l.componentCatalog.KeepsSources {
		return nil
	}
	p := l.resolvedPlan
	for i, a := range p.Authorities {
		earlier := slices.IndexFunc(p.Authorities[:i], func(earlier rules.AuthorityClause) bool { return hidesException(earlier, a) })
		if earlier >= 0 {
			l.note("", fmt.Sprintf("authority.%d", i), fmt.Sprintf("authority %d comes first and rolls back by itself there too, so authority %d only says whom to ask when in doubt", earlier+1, i+1),
				"to make it an exception, put it first")
		}
	}
	return l.notes
}

// hidesException is for an authority that names voters. That is no mistake after auto, unless it is narrower.
func hidesException(earlier, a rules.AuthorityClause) bool {
	suppliesVoters := earlier.Power == rules.PowerAuto && a.Power >= rules.PowerAsk && len(a.RequiredVotesByGroup) > 0
	return suppliesVoters && authorityCoversOther(earlier, a) && !authorityCoversOther(a, earlier)
}
