package configs

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

// Problem is an error or a warning about a file.
type Problem = strict.Problem

// Problems is a list of problems.
type Problems = strict.Problems

// ComponentCatalog has everything that can be configured, so that this package doesn't depend on
// rules and integrations. Functions may be nil.
type ComponentCatalog struct {
	RuleKinds, ExecutorKinds, ChannelKinds []rules.ComponentKind
	// NewCommonChannelOptions returns the options that all kinds of channels have.
	NewCommonChannelOptions func() rules.ComponentOptions
	// OnCallProviderKinds are named like the beginning of a group's schedule, such as pagerduty.
	OnCallProviderKinds []rules.ComponentKind
	// NewOIDCOptions returns the options of [http.oidc].
	NewOIDCOptions func() rules.ComponentOptions
	// HasPasswordUsers reports whether a web config file has users with passwords.
	HasPasswordUsers func(webConfigFile string) (bool, error)
	// ExecutorHintsByTool say what to write for a tool, such as helm, that an executor with another name covers.
	ExecutorHintsByTool map[string]string
	// KeepsSources makes each plan say where its values come from. That doesn't survive JSON.
	KeepsSources bool
	// BuildRules builds the rules of a plan, to find errors that Options.Check can't find.
	BuildRules func(rules.Plan) ([]rules.Rule, error)
	// DryRunRollback asks an executor's tool whether a rollback could work. A *rules.ConfigKeyError is an error in the
	// plan's `with`. Other errors are warnings.
	DryRunRollback func(executorOptions rules.ComponentOptions, service string, rollback rules.RollbackSpec) error
}

type emptyOptions struct{}

func (*emptyOptions) Check() error { return nil }

func (c ComponentCatalog) newCommonChannelOptionsOrEmpty() rules.ComponentOptions {
	if c.NewCommonChannelOptions == nil {
		return &emptyOptions{}
	}
	return c.NewCommonChannelOptions()
}

// traitsOfRule returns the traits of a rule's kind, or none if the kind is unknown.
func (c ComponentCatalog) traitsOfRule(s rules.RuleSpec) rules.EvaluationTraits {
	kind, ok := findKind(c.RuleKinds, s.Kind)
	if !ok {
		return rules.EvaluationTraits{}
	}
	options := kind.NewDefaultOptions()
	if len(s.Options) > 0 && json.Unmarshal(s.Options, options) != nil {
		return rules.EvaluationTraits{}
	}
	return traitsOfOptions(options)
}

func traitsOfOptions(options rules.ComponentOptions) rules.EvaluationTraits {
	if of, is := options.(rules.RuleOptions); is {
		return of.Traits()
	}
	return rules.EvaluationTraits{}
}

// findKindNamedByValueOfKey finds the kind that the table's key names, or reports an error.
func findKindNamedByValueOfKey(t strict.Table, key string, kinds []rules.ComponentKind) (rules.ComponentKind, bool) {
	name, isString := t.Values()[key].(string)
	if kind, ok := findKind(kinds, name); ok && isString {
		return kind, true
	}
	names := namesOfKinds(kinds)
	switch {
	case !t.HasKey(key):
		t.AddError("", key+" is required", "set it to "+strict.QuoteAndJoinWords(names))
	case !isString:
		t.AddError(key, key+" must be a string", "use "+strict.QuoteAndJoinWords(names))
	default:
		t.AddError(key, "unknown "+key+" \""+strict.ShortenText(name)+"\"", cmp.Or(strict.DidYouMeanHint(name, names), "use "+strict.QuoteAndJoinWords(names)))
	}
	return rules.ComponentKind{}, false
}

func findKind(kinds []rules.ComponentKind, name string) (rules.ComponentKind, bool) {
	if i := slices.IndexFunc(kinds, func(k rules.ComponentKind) bool { return k.Name == name }); i >= 0 {
		return kinds[i], true
	}
	return rules.ComponentKind{}, false
}

func namesOfKinds(kinds []rules.ComponentKind) []string {
	names := make([]string, 0, len(kinds))
	for _, kind := range kinds {
		names = append(names, phrase.Kind(kind.Name))
	}
	return names
}
