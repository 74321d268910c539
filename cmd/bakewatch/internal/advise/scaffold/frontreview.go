package scaffold

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/rules"
)

// reviewPlanBesideProxy compares the plan with the source that its [select] is about. It names an own job that the plan leaves out.
func (f Folder) reviewPlanBesideProxy(p existingPlan, service survey.Service) Result {
	selecting := p.Plan
	selecting.Rules = slices.DeleteFunc(slices.Clone(p.Rules), func(r rules.RuleSpec) bool {
		return r.PlanSeriesSelectionUse == rules.IgnorePlanSeriesSelection
	})
	readsOtherSeries := len(selecting.Rules) < len(p.Rules)
	best := service.Candidates[0]
	if best.Front != nil {
		p = newExistingPlan(selecting)
	}
	if best.Front != nil && p.measuresRequestsOf(best.Front) {
		service.Candidates = service.Candidates[slices.Index(service.Candidates, best.Front):]
		service.UnreadJob = survey.UnreadJob{Name: best.Labels["job"], Reason: "for a plan that does, move this one away and run init again"}
	}
	result := f.reviewPlan(p, service)
	readsOnlyProxy := p.measuresRequestsOf(service.Candidates[0]) && !readsOtherSeries
	if readsOnlyProxy && result.Status != StatusNotCompared {
		return result.withLeftOut(describeUnreadJob(service.UnreadJob))
	}
	return result
}

func describeUnreadJob(job survey.UnreadJob) string {
	if job.Name == "" {
		return ""
	}
	return fmt.Sprintf("the plan doesn't read the service's own job %q: %s", job.Name, job.Reason)
}
