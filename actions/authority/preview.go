package authority

import (
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// ListPossibleQuorums returns the votes by group that a breach of each rule would need if people were asked, without
// repeats. It assumes that the deployment is the cause.
func ListPossibleQuorums(c RulingInput) (quorums []map[string]int) {
	breach := rules.Evaluation{Attribution: rules.BreachAttribution{Cause: rules.CauseThisDeployment}}
	for _, spec := range c.Plan.Rules {
		if spec.IsSideRule() && spec.Severity == rules.SeverityInfo {
			continue
		}
		_, clause := findFirstMatchingAuthority(c, breach, spec, doesAuthorityNameVoterGroups)
		needs := rules.MaxRequiredVotes(clause.RequiredVotesByGroup, policyRequiredVotesByGroup(c))
		if len(needs) > 0 && !slices.ContainsFunc(quorums, func(known map[string]int) bool { return maps.Equal(known, needs) }) {
			quorums = append(quorums, needs)
		}
	}
	return quorums
}

// RollbackImpossibleReason says why the deployment couldn't be rolled back. It is empty if it could, or if that is unknown.
func RollbackImpossibleReason(c RulingInput) string {
	rollback, _ := c.Plan.RollbackForStrategy(c.Deployment.Strategy)
	return rollbackImpossibleReason(c, rollback)
}
