package argocd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
)

const (
	// ownPointer matches no field. It tells Bakewatch's rule from the user's, also after a crash.
	ownPointer = `"/bakewatch-dry-run"`
	labelRule  = `{"group": "*", "kind": "*", "jsonPointers": ["/metadata/labels", ` + ownPointer + `]}`
	// attemptsUnderOwner allows for an ApplicationSet that removes the rule before a busy Argo CD has read it.
	attemptsUnderOwner = 3
)

// DropRelabeled returns the differences that are more than labels, or all if Argo CD doesn't tell.
//
// A dry run shows no values, and has no option to ignore a field. So the Application ignores labels during a second one.
func (c Client) DropRelabeled(ctx context.Context, with Source, differences []Result) []Result {
	attempts := 1
	if app, err := c.Get(ctx); err == nil && len(app.OwnerReferences) > 0 {
		attempts = attemptsUnderOwner
	}
	differences = slices.Clone(differences)
	for ; attempts > 0 && len(differences) > 0; attempts-- {
		left, err := c.dryRun(ctx, syncOperation{Source: with, Prune: true, SyncOptions: []string{onlyOutOfSync}, ignoresLabels: true})
		if err != nil {
			break
		}
		differences = slices.DeleteFunc(differences, func(r Result) bool {
			return !slices.ContainsFunc(left, func(other Result) bool { return other.Resource == r.Resource })
		})
	}
	return differences
}

// AreOnlyLabels reports whether there are differences, and all of them are labels.
func (c Client) AreOnlyLabels(ctx context.Context, with Source, differences []Result) bool {
	addsOrRemoves := slices.ContainsFunc(differences, func(r Result) bool { return r.IsCreation() || r.isDeletion() })
	if len(differences) == 0 || addsOrRemoves {
		return false
	}
	return len(c.DropRelabeled(ctx, with, differences)) == 0
}

// IsLabelRule reports whether an item of an Application's ignoreDifferences is Bakewatch's own.
func IsLabelRule(rule json.RawMessage) bool { return bytes.Contains(rule, []byte(ownPointer)) }

func (a Application) hasLabelRule() bool {
	return slices.ContainsFunc(a.Spec.IgnoreDifferences, IsLabelRule)
}

// withLabelRuleAndNoState returns members of a merge patch. They mark the rule as compared: otherwise Argo CD would refresh
// before it reads the operation, and an ApplicationSet would have removed the rule by then.
func (a Application) withLabelRuleAndNoState() string {
	rules := a.formatRules(json.RawMessage(labelRule))
	return fmt.Sprintf(`"spec": %[1]s, "status": {"operationState": null, "sync": {"comparedTo": %[1]s}}`, rules)
}

func (a Application) withoutLabelRule() string { return `"spec": ` + a.formatRules() }

// formatRules keeps the user's.
func (a Application) formatRules(own ...json.RawMessage) string {
	var list []json.RawMessage // nil removes the field
	for _, rule := range a.Spec.IgnoreDifferences {
		if !IsLabelRule(rule) {
			list = append(list, rule)
		}
	}
	text, _ := json.Marshal(append(list, own...)) // it was read from JSON
	return fmt.Sprintf(`{"ignoreDifferences": %s}`, text)
}
