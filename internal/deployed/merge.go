package deployed

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// Merge adds what another event says about a deployment's content. What is known stays, but a commit or an artifact
// takes its more exact spelling. A mark of irreversibility stays, whichever has it. So does everyone whom either names,
// because none of them may keep the version. The version, its step and its time are those of known.
func Merge(known, more rules.Deployment) rules.Deployment {
	d := known
	d.Commit = chooseExact(d.Commit, more.Commit, rules.IsSameVersion)
	d.Artifact = chooseExact(d.Artifact, more.Artifact, isSameArtifact)
	d.Image = cmp.Or(d.Image, more.Image)
	if len(more.Differences) > len(d.Differences) { // a restart has added to them
		d.Differences = more.Differences
	}
	d.RollbackDoubt = cmp.Or(d.RollbackDoubt, more.RollbackDoubt)
	d.Release = cmp.Or(d.Release, more.Release)
	if IsIrreversible(more) {
		d.IsReversible = more.IsReversible
	}
	d.Repairs = d.Repairs.With(more.Repairs)

	d.DeployedBy = cmp.Or(d.DeployedBy, more.DeployedBy)
	for _, person := range append(slices.Clip(more.Authors), more.DeployedBy) {
		if person != "" && person != d.DeployedBy && !slices.Contains(d.Authors, person) {
			d.Authors = append(slices.Clip(d.Authors), person)
		}
	}

	d.Labels = addMissing(d.Labels, more.Labels)
	d.Links = addMissing(d.Links, more.Links)
	d.InstructionsByAudience = addMissing(d.InstructionsByAudience, more.InstructionsByAudience)
	d.Notes = cmp.Or(d.Notes, more.Notes)
	d.Goal = cmp.Or(d.Goal, more.Goal)
	d.ReleaseOwner = cmp.Or(d.ReleaseOwner, more.ReleaseOwner)
	d.PlannedAt = cmp.Or(d.PlannedAt, more.PlannedAt)
	d.CommittedAt = cmp.Or(d.CommittedAt, more.CommittedAt)
	d.KnownIssues = listOr(d.KnownIssues, more.KnownIssues)
	d.Risks = listOr(d.Risks, more.Risks)
	d.Changes = listOr(d.Changes, more.Changes)
	return d
}

// IsIrreversible reports whether the deployment has the mark.
func IsIrreversible(d rules.Deployment) bool { return d.IsReversible != nil && !*d.IsReversible }

func chooseExact(known, other string, isSame func(a, b string) bool) string {
	if len(other) > len(known) && isSame(known, other) {
		return other
	}
	return cmp.Or(known, other)
}

// isSameArtifact lets any tag gain a digest, even "latest".
func isSameArtifact(a, b string) bool {
	return rules.IsSameVersion(a, b) || strings.HasPrefix(a, b+"@") || strings.HasPrefix(b, a+"@")
}

func listOr(list, otherwise []string) []string {
	if len(list) == 0 && len(otherwise) > 0 {
		return otherwise
	}
	return list
}

// addMissing changes neither map.
func addMissing(known, more map[string]string) map[string]string {
	if len(more) == 0 {
		return known
	}
	both := maps.Clone(more)
	maps.Copy(both, known)
	return both
}

// Contradiction is a field about which two events can't both be right.
type Contradiction struct {
	Field string
	Text  string // sentences that say what counts
}

// FindContradictions lists what Merge has to settle. Tools name people and word texts in their own ways, so those are none.
func FindContradictions(known, more rules.Deployment) (all []Contradiction) {
	if known.IsReversible != nil && more.IsReversible != nil && *known.IsReversible != *more.IsReversible {
		all = append(all, Contradiction{"reversible", "One event calls it reversible, and another doesn't. It counts as not reversible."})
	}
	compare := func(field, first, second string, isSame func(a, b string) bool) {
		if first != "" && second != "" && !isSame(first, second) {
			text := fmt.Sprintf("Its %s stays %s, although a later event names %s.", field, shorten(first, maxTitle), shorten(second, maxTitle))
			all = append(all, Contradiction{field, text})
		}
	}
	compare("commit", known.Commit, more.Commit, rules.IsSameVersion)
	compare("artifact", known.Artifact, more.Artifact, isSameArtifact)
	return all
}

// The topics of the notes that amend a deployment.
const (
	Amended      = "amended"
	Contradicted = "events-differ"
	Marked       = "irreversible"
	// MarkedTooLate means that older code has been started since the deployment.
	MarkedTooLate = "irreversible-late"
)

// IsAmendment reports whether the topic is one of those.
func IsAmendment[Topic ~string](topic Topic) bool {
	return topic == Amended || topic == Contradicted || topic == Marked || topic == MarkedTooLate
}
