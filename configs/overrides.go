package configs

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

// planOverride replaces one key in every plan.
type planOverride struct {
	rule   string // its name or kind; empty: the key is the plan's own
	values strict.Table
}

// WithPlanOverrides returns a copy whose plans are loaded with other values, such as bake=1h or error-rate.max=2%.
// Each rule must be in one of the plans. Wrong keys and values are found when the plans are loaded.
func (d *DaemonConfig) WithPlanOverrides(settings []string, plans []rules.Plan) (*DaemonConfig, error) {
	var ruleNames []string
	for _, p := range plans {
		for _, spec := range p.Rules {
			ruleNames = append(ruleNames, spec.Name, spec.Kind)
		}
	}
	changed := *d
	for _, setting := range settings {
		path, value, hasValue := strings.Cut(setting, "=")
		rule, key := "", strings.TrimSpace(path)
		if dot := strings.LastIndex(key, "."); dot >= 0 {
			rule, key = key[:dot], key[dot+1:]
		}
		if rule == phrase.Throughput && !slices.Contains(ruleNames, rule) {
			rule = rules.KindWork
		}
		file, ok := parseOverride(setting, key, strings.TrimSpace(value))
		switch {
		case !hasValue || !ok:
			return nil, fmt.Errorf("%s: write KEY=VALUE or RULE.KEY=VALUE, such as error-rate.max=2%%", setting)
		case rule == "" && slices.Contains([]string{"service", "environments", "extends"}, key):
			return nil, fmt.Errorf("%s: %s can't be changed for a replay; edit a copy of the plans", setting, key)
		case rule != "" && !slices.Contains(ruleNames, rule):
			return nil, fmt.Errorf("%s: no plan has a rule %q; %s", setting, rule, strict.DidYouMeanHint(rule, slices.Compact(slices.Sorted(slices.Values(ruleNames)))))
		}
		values := file.RootTable()
		if rule == "" {
			updatePlanKeys(values)
		} else {
			inRule.dropKeys(values)
		}
		if refused := file.Problems; len(refused) > 0 {
			return nil, fmt.Errorf("%s; %s", refused[0].Message, refused[0].Hint)
		}
		changed.planOverrides = append(slices.Clip(changed.planOverrides), planOverride{rule, values})
	}
	return &changed, nil
}

// parseOverride reads the value as TOML, or else as a string without its quotes.
func parseOverride(setting, key, value string) (*strict.TOMLFile, bool) {
	quoted, _ := json.Marshal(value) // strings never fail
	for _, text := range []string{value, string(quoted)} {
		if file, ok := strict.ParseTOMLFileContent(setting, []byte(key+" = "+text)); ok {
			return file, true
		}
	}
	return nil, false
}

// applyOverrides changes the table of a rule with one of these names. The plan's own table has the name "".
func (d *DaemonConfig) applyOverrides(t strict.Table, names ...string) strict.Table {
	if d == nil {
		return t
	}
	for _, o := range d.planOverrides {
		if slices.Contains(names, o.rule) {
			t = t.WithoutKeys(o.values.Keys()...).Extending(o.values)
		}
	}
	return t
}
