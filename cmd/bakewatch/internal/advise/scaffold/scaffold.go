// Package scaffold writes a first plan for each service that a survey found, and a first daemon's file. It never
// changes a file that exists: it proposes changes instead.
//
// Start reading at Folder.WritePlans.
package scaffold

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/configs"
)

// Folder is a daemon's file with its plans.
type Folder struct {
	Daemon  *configs.DaemonConfig
	Catalog configs.ComponentCatalog
	// PrometheusName is the server that was surveyed.
	PrometheusName string
}

// Status says what happened to a service's plan.
type Status string

// The statuses.
const (
	StatusCreated     Status = "created"
	StatusUpToDate    Status = "up to date"
	StatusProposed    Status = "to change"
	StatusNotCompared Status = "not compared"
	StatusSkipped     Status = "skipped"
	StatusNoPlan      Status = "no plan"
)

// Result is about one plan, or about a service without one.
type Result struct {
	Service string `json:"service"`
	Status  Status `json:"status"`
	File    string `json:"file,omitempty"`
	// Details are what was found, the proposed changes, or why the service was skipped.
	Details []string `json:"details,omitempty"`
	// LeftOut are those of Details about what the service tells, but the plan doesn't read.
	LeftOut []string `json:"-"`
}

// WritePlans creates the missing plans, and compares the others with what was found.
func (f Folder) WritePlans(services []survey.Service) (results []Result) {
	existing := f.loadExistingPlans()
	var unread []survey.Probe
	for _, service := range services {
		if unread == nil { // all services have the same
			unread = existing.listUnreadProbes(service.Blackbox.Unmatched)
		}
		service.Blackbox.Unmatched = unread
		plans := existing.findPlansOf(service)
		switch file, isBroken := existing.brokenFileByService[service.Name]; {
		case errors.Is(service.Err, survey.ErrUnknownName):
			details := append([]string{service.Err.Error()}, adviseUnmatchedProbes(unread)...)
			results = append(results, Result{Service: service.Name, Status: StatusSkipped, Details: details})
		case service.Err != nil:
			results = append(results, newSkippedResult(service.Name, service.Err))
		case service.Name == survey.OtherProbesName:
			if len(unread) > 0 {
				results = append(results, Result{Service: service.Name, Status: StatusNoPlan, Details: adviseUnmatchedProbes(unread)})
			}
		case isBroken:
			results = append(results, newSkippedResult(service.Name, fmt.Errorf("%s has errors; see them with bakewatch check", file)))
		case service.NoPlanReason != "":
			if len(plans) == 0 && !existing.selectJob(service.Name) {
				results = append(results, Result{Service: service.Name, Status: StatusNoPlan, Details: []string{service.NoPlanReason}})
			}
		case len(plans) == 0:
			results = append(results, f.createPlan(f.withSureProbes(service)))
		default:
			for _, plan := range plans {
				results = append(results, f.reviewPlanBesideProxy(plan, service))
			}
		}
	}
	return results
}

func newSkippedResult(service string, reason error) Result {
	return Result{Service: service, Status: StatusSkipped, Details: []string{reason.Error()}}
}

func (f Folder) createPlan(service survey.Service) Result {
	fileName := service.Name + ".toml"
	if service.Name == "bakewatch" { // check would take it for the daemon's file
		fileName = "bakewatch-service.toml"
	}
	path, isLoaded := f.Daemon.PathForNewPlan(fileName)
	if !isLoaded {
		return newSkippedResult(service.Name, fmt.Errorf(`no glob in %s would load %s; add "plans/*.toml" to plans`, f.Daemon.FilePath, fileName))
	}
	best := service.Candidates[0]
	frontRules, err := f.renderFrontRules(service)
	if err != nil {
		return newSkippedResult(service.Name, err)
	}
	ownRules, err := f.renderOwnRules(best)
	if err != nil {
		return newSkippedResult(service.Name, err)
	}
	if err := CreateFile(path, f.renderSchemaLine(path)+f.renderPlan(service, ownRules, frontRules)); err != nil {
		return newSkippedResult(service.Name, err)
	}
	summary := summarize(best)
	if best.Front != nil {
		summary += "; " + summarizeFront(best.Front)
	}
	if environment := f.chooseEnvironment(service); environment != defaultEnvironment {
		summary += "; announce with --environment " + environment
	}
	if len(listCandidatesLeftOut(service)) > 0 {
		summary += "; only the series with " + best.String()
	}
	if own := service.Blackbox.Own; len(own) > 0 {
		summary += "; probed at " + joinTargets(own)
	}
	if best.HasStandInName() {
		summary += "; put the service's name in the plan"
	}
	details := slices.Concat([]string{summary}, describeChoices(best), adviseProbes(f.Daemon.PlanDefaults.SeriesSelection, best), adviseApplications(best))
	if len(service.Scans.Repositories) > 0 {
		details = append(details, "trivy-operator scans its image: to judge that, uncomment the rule security-scan in the plan")
	}
	if advice := adviseWayBack(best); advice != "" {
		details = append(details, "for a first rollback, "+advice)
	}
	result := Result{Service: service.Name, Status: StatusCreated, File: path, Details: details}
	return result.withLeftOut(describeUnseenRequests(best)).withLeftOut(describeUnprovenVersion(best)).withLeftOut(describeUnreadJob(service.UnreadJob))
}

func (r Result) withLeftOut(text string) Result {
	if text != "" {
		r.LeftOut = append(r.LeftOut, text)
		r.Details = append(r.Details, text)
	}
	return r
}

// CreateFile writes a new file and its folder. It fails if the name exists, even as a link.
func CreateFile(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists, but is not about this service; rename it", path)
	}
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path)) // half a plan would never be written again
	}
	return nil
}
