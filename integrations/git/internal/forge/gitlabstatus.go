package forge

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/commitstatus"
)

// gitLabStatusStates avoid "skipped", with which a pipeline passes.
var gitLabStatusStates = map[commitstatus.State]string{
	commitstatus.Pending: "pending", commitstatus.Success: "success", commitstatus.Failure: "failed", commitstatus.NoVerdict: "canceled",
}

// gitLabStatus is a job in one of the commit's pipelines.
type gitLabStatus struct {
	ID                       int64
	Status, Description, Ref string
	URL                      string `json:"target_url"`
	Pipeline                 int64  `json:"pipeline_id"`
}

func (g gitLab) setStatus(ctx context.Context, s commitstatus.Status) error {
	var commit struct{ ID string } // statuses are only listed by the full hash
	if err := g.call(ctx, http.MethodGet, "/repository/commits/"+s.Commit, nil, &commit); err != nil {
		return err
	}
	if err := checkFullHash(commit.ID, s.Commit); err != nil {
		return err
	}
	last, err := g.readLastStatus(ctx, commit.ID, s.Context)
	if err != nil {
		return err
	}
	state, isPending := gitLabStatusStates[s.State], s.State == commitstatus.Pending
	hasSameText := last.Description == s.Description && last.URL == s.URL
	if last.Status == state && (hasSameText || isPending) { // GitLab refuses "pending" twice
		return nil
	}
	parameters := fields{"state": state, "name": s.Context, "description": s.Description, "target_url": s.URL}
	if !isPending && last.Pipeline != 0 { // or a newer pipeline would get the outcome, and this one would never end
		parameters["pipeline_id"] = strconv.FormatInt(last.Pipeline, 10)
		parameters["ref"] = last.Ref
	} else if err := g.avoidRollbackPipelines(ctx, commit.ID, parameters); err != nil {
		return err
	}
	return g.call(ctx, http.MethodPost, "/statuses/"+commit.ID, parameters, nil)
}

type gitLabPipeline struct {
	ID                  int64
	Ref, Source, Status string
}

var errOnlyRollbackPipeline = errors.New("the commit's only pipeline may be that of a rollback, so the status waits until it ends")

// avoidRollbackPipelines names an older pipeline if the newest may be a rollback's, which a status would hold or fail.
func (g gitLab) avoidRollbackPipelines(ctx context.Context, commit string, parameters fields) error {
	var newestFirst []gitLabPipeline
	if err := g.call(ctx, http.MethodGet, "/pipelines", fields{"sha": commit, "per_page": strconv.Itoa(pageSize)}, &newestFirst); err != nil {
		return err
	}
	own := slices.IndexFunc(newestFirst, func(p gitLabPipeline) bool { return !g.mayBeRollback(ctx, p) })
	switch {
	case own > 0:
		parameters["pipeline_id"], parameters["ref"] = strconv.FormatInt(newestFirst[own].ID, 10), newestFirst[own].Ref
	case own < 0 && len(newestFirst) > 0 && !slices.Contains([]string{"success", "failed", "canceled", "skipped"}, newestFirst[0].Status):
		return actions.MarkErrorSafeToRetry(errOnlyRollbackPipeline)
	}
	return nil
}

// mayBeRollback is true if the token can't read the variables of a pipeline that a program has started.
func (g gitLab) mayBeRollback(ctx context.Context, p gitLabPipeline) bool {
	if p.Source != "api" && p.Source != "trigger" {
		return false
	}
	var variables []struct{ Key string }
	err := g.call(ctx, http.MethodGet, "/pipelines/"+strconv.FormatInt(p.ID, 10)+"/variables", nil, &variables)
	// The recipe with inputs sets no variable.
	return err != nil || len(variables) == 0 || slices.ContainsFunc(variables, func(v struct{ Key string }) bool { return v.Key == "BAKEWATCH_TO" })
}

func (g gitLab) readLastStatus(ctx context.Context, commit, name string) (last gitLabStatus, err error) {
	var all []gitLabStatus
	err = g.call(ctx, http.MethodGet, "/repository/commits/"+commit+"/statuses", fields{"name": name, "per_page": strconv.Itoa(pageSize)}, &all)
	for _, status := range all {
		if status.ID > last.ID {
			last = status
		}
	}
	return last, err
}
