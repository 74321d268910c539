package scaffold

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const scanKind = "security-scan"

// offerScan returns the rule as comments. Only the team knows whether its versions are the image's tags, and a version without a scan can't pass.
func offerScan(scans survey.Scans) string {
	if !scans.IsOperatorFound {
		return ""
	}
	text := "\n# trivy-operator scans your images. To find new critical and high vulnerabilities, uncomment this rule. Versions must be the image's tags.\n"
	return text + commentOut(renderRule(scanKind, newFindingsSetting(scans)))
}

func newFindingsSetting(scans survey.Scans) setting {
	repository, comment := "OWNER/IMAGE", "name its repository"
	if len(scans.Repositories) == 1 {
		repository, comment = scans.Repositories[0], ""
	}
	// With a digest in the reference, the operator may put the repository in front of the tag.
	findings := fmt.Sprintf(`%s{image_repository=%+q, image_tag=~"(.+:)?$version"}`, survey.ScanMetric, promql.EscapeDollars(repository))
	return setting{"findings", quoteTOML(findings), comment}
}

// adviseScan returns a line for a plan without the rule, if the service's image is known.
func adviseScan(p rules.Plan, scans survey.Scans) []string {
	hasRule := slices.ContainsFunc(p.Rules, func(r rules.RuleSpec) bool { return r.Kind == scanKind })
	if hasRule || len(scans.Repositories) != 1 {
		return nil
	}
	return []string{fmt.Sprintf("trivy-operator scans its image. To judge that, add a [[rule]] with kind = %q and %s", scanKind, newFindingsSetting(scans))}
}
