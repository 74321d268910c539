package acceptance

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Label is the name of the event's label that accepts a change ahead of time.
const Label = "accept"

// unitByKind has the kinds of rules whose unit is known before their first finding.
var unitByKind = map[string]quantity.Unit{"latency": quantity.UnitSeconds, rules.KindWork: quantity.UnitRatio}

// ReadLabel returns the acceptance that a release comes with, or why its label counts for nothing.
func (b Book) ReadLabel(d rules.Deployment, plan rules.Plan, now time.Time) (Acceptance, error) {
	text := strings.Join(strings.Fields(d.Labels[Label]), " ")
	terms, err := ceiling.ParseLabel(text)
	if err != nil {
		return Acceptance{}, err
	}
	for _, policy := range plan.PowerLimitPolicies {
		if policy.ForbidsAcceptLabel && policy.AppliesTo(plan, d, now) {
			return Acceptance{}, fmt.Errorf("policy %q forbids it", policy.Name)
		}
	}
	terms.Rule = phrase.ResolveRule(&plan, terms.Rule)
	c, err := terms.Ceiling()
	spec, _ := plan.FindRule(terms.Rule)
	unit, hasUnit := unitByKind[spec.Kind]
	switch {
	case !slices.Contains(plan.RulesAcceptedByLabel, terms.Rule):
		return Acceptance{}, fmt.Errorf("accept_by_label in the plan doesn't name %.80q", terms.Rule)
	case hasUnit && c.Unit != unit:
		return Acceptance{}, fmt.Errorf("%s has the wrong unit: write it like %s", terms.UpTo, quantity.Format(1, unit))
	case text == b.Label && d.Version != b.LabelVersion:
		return Acceptance{}, fmt.Errorf("it was left in place from %s; remove it, or write another ceiling", b.LabelVersion)
	case slices.ContainsFunc(b.Of(d), func(a Acceptance) bool { return a.Rule == terms.Rule && a.State != Pending && a.Label == "" }):
		return Acceptance{}, errors.New("people have decided about this change")
	}
	return Acceptance{Version: d.Version, Commit: d.Commit, Rule: terms.Rule, Ceilings: ceiling.List{c}, State: Agreed, At: now, Label: text}, err
}
