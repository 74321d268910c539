package configs

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// loadRelatedPlans returns what a check of the own plans needs of the files. It loads the plans of the services that
// concern them. Of every other plan it returns only the service, which is enough to correct a typo.
func (d *DaemonConfig) loadRelatedPlans(own []rules.Plan, files []string, c ComponentCatalog) []rules.Plan {
	outlines := make([]rules.Plan, len(files))
	folders := d.planFolders()
	for i, path := range files {
		l := &planLoader{daemonConfig: d, componentCatalog: c, instrumentationPresets: d.instrumentationPresets, planFolders: folders}
		outlines[i] = l.readOutline(path)
	}
	isRelated := d.findRelatedServices(own, outlines)
	var relatedFiles []string
	var unrelated []rules.Plan
	for i, p := range outlines {
		if isRelated[p.Service] {
			relatedFiles = append(relatedFiles, files[i])
		} else if p.Service != "" {
			unrelated = append(unrelated, rules.Plan{Service: p.Service})
		}
	}
	related, _ := loadPlanFilesWithoutConflicts(relatedFiles, d, c) // their problems are not those of the own plans
	return append(related.plans, unrelated...)
}

// readOutline returns the part of a plan that listClaims reads. It skips the rules, which take most of a plan's time.
func (l *planLoader) readOutline(path string) rules.Plan {
	text, err := l.planFolders.readPlanFile(path)
	if err != nil {
		return rules.Plan{}
	}
	if _, ok := l.parseAndExtend(path, text); !ok {
		return rules.Plan{}
	}
	l.decodeWithDefaults()
	f := l.decodedPlanFile
	l.resolvedPlan = rules.Plan{Service: f.Service, Aliases: f.Aliases, CoveredEnvironments: f.CoveredEnvironments}
	l.loadRollbacks()
	return l.resolvedPlan
}

// findRelatedServices returns the services that the own plans refer to, or contest a claim with.
func (d *DaemonConfig) findRelatedServices(own, others []rules.Plan) map[string]bool {
	isRelated := map[string]bool{}
	claimants := d.groupClaimants(slices.Concat(own, others))
	for c := range d.groupClaimants(own) {
		if !c.isContested(claimants[c]) {
			continue
		}
		for _, one := range claimants[c] {
			isRelated[one.plan.Service] = true
		}
	}
	for _, p := range own {
		for _, service := range p.ReferenceServices {
			isRelated[service] = true
		}
		if namesOtherEnvironments(p) {
			isRelated[p.Service] = true
		}
	}
	return isRelated
}
