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
)

// DropRelabeled returns the differences that are more than labels, or all if Argo CD doesn't tell.
//
// A dry run shows no values, and has no option to ignore a field. So the Application ignores labels during a second one.
func (c Client) DropRelabeled(ctx context.Context, with Source, differences []Result) []Result {
	left, err := c.dryRun(ctx, syncOperation{Source: with, Prune: true, SyncOptions: []string{onlyOutOfSync}, ignoresLabels: true})
	if err != nil {
		return differences
	}
	return slices.DeleteFunc(slices.Clone(differences), func(r Result) bool {
		return !slices.ContainsFunc(left, func(other Result) bool { return other.Resource == r.Resource })
	})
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

// withLabelRule returns the member of a merge patch that adds or removes the rule, and keeps the user's.
func (a Application) withLabelRule(isWanted bool) string {
	var list []json.RawMessage // nil removes the field
	for _, rule := range a.Spec.IgnoreDifferences {
		if !IsLabelRule(rule) {
			list = append(list, rule)
		}
	}
	if isWanted {
		list = append(list, json.RawMessage(labelRule))
	}
	text, _ := json.Marshal(list) // it was read from JSON
	return fmt.Sprintf(`"spec": {"ignoreDifferences": %s}`, text)
}
