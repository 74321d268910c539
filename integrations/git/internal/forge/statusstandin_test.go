package forge

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/internal/testkit/giteatest"
)

const standInCommit = "18f3e63d05582537db6d183d9d557be09e1f90c8"

type storedStatus struct {
	giteatest.Status
	pipeline int // of GitLab
}

func (s *standIn) listStatuses() (all []giteatest.Status) {
	for _, stored := range s.statuses {
		all = append(all, stored.Status)
	}
	return all
}

func (s *standIn) resolves(c standInCall) bool {
	return strings.HasPrefix(standInCommit, c.PathValue("sha")) || s.branches[c.PathValue("sha")] != ""
}

func (s *standIn) serveGitHubStatuses(repo string) {
	s.route("GET"+repo+"/commits/{sha}/status", "per_page page", func(c standInCall) (int, any) {
		if !s.resolves(c) {
			return 404, "Ref not found"
		}
		latest, seen := []object{}, map[string]bool{}
		for _, stored := range slices.Backward(s.statuses) {
			if !seen[stored.Context] {
				latest = append(latest, object{"state": stored.State, "context": stored.Context, "description": stored.Description, "target_url": stored.URL})
			}
			seen[stored.Context] = true
		}
		return 200, object{"sha": standInCommit, "statuses": latest}
	})
	s.route("POST"+repo+"/statuses/{sha}", "state context description target_url", func(c standInCall) (int, any) {
		isState := slices.Contains([]string{"error", "failure", "pending", "success"}, c.in["state"])
		if c.PathValue("sha") != standInCommit || !isState || len(c.in["description"]) > 140 {
			return 422, "Validation Failed"
		}
		s.statuses = append(s.statuses, storedStatus{Status: giteatest.Status{State: c.in["state"], Context: c.in["context"], Description: c.in["description"], URL: c.in["target_url"]}})
		return 201, object{}
	})
}

func (s *standIn) serveGitLabStatuses(project string) {
	s.newestPipeline = 1
	s.route("GET"+project+"/repository/commits/{sha}", "", func(c standInCall) (int, any) {
		if !s.resolves(c) {
			return 404, "404 Commit Not Found"
		}
		return 200, object{"id": standInCommit}
	})
	s.route("GET"+project+"/repository/commits/{sha}/statuses", "name per_page", func(c standInCall) (int, any) {
		found := []object{}
		for i, job := range s.statuses {
			if c.PathValue("sha") == standInCommit && cmp.Or(c.in["name"], job.Context) == job.Context {
				found = append(found, object{"id": i + 1, "status": job.State, "description": job.Description, "target_url": job.URL, "pipeline_id": job.pipeline, "ref": "main"})
			}
		}
		return 200, found
	})
	s.route("GET"+project+"/pipelines", "sha per_page", func(standInCall) (int, any) {
		newestFirst := []object{}
		for id := s.newestPipeline; id > 0; id-- {
			source := "push"
			if _, isFromAPI := s.variablesByPipeline[id]; isFromAPI {
				source = "api"
			}
			newestFirst = append(newestFirst, object{"id": id, "ref": "main", "source": source, "status": "running"})
		}
		return 200, newestFirst
	})
	s.route("GET"+project+"/pipelines/{id}/variables", "", func(c standInCall) (int, any) {
		id, _ := strconv.Atoi(c.PathValue("id"))
		return 200, s.variablesByPipeline[id]
	})
	s.route("POST"+project+"/statuses/{sha}", "state name description target_url pipeline_id ref", s.addGitLabStatus)
}

// addGitLabStatus updates the pending job of the chosen pipeline, or adds a job.
func (s *standIn) addGitLabStatus(c standInCall) (int, any) {
	pipeline, _ := strconv.Atoi(c.in["pipeline_id"])
	job := storedStatus{giteatest.Status{State: c.in["state"], Context: c.in["name"], Description: c.in["description"], URL: c.in["target_url"]}, cmp.Or(pipeline, s.newestPipeline)}
	pending := slices.IndexFunc(s.statuses, func(old storedStatus) bool {
		return old.State == "pending" && old.Context == job.Context && old.pipeline == job.pipeline
	})
	switch {
	case !slices.Contains([]string{"pending", "running", "success", "failed", "canceled", "skipped"}, job.State):
		return 400, object{"error": "state does not have a valid value"}
	case max(len(job.Context), len(job.Description), len(job.URL)) > 255:
		return 400, "is too long (maximum is 255 characters)"
	case pending < 0:
		s.statuses = append(s.statuses, job)
	case job.State == "pending":
		return 400, "Cannot transition status via :enqueue from :pending"
	default:
		s.statuses[pending] = job
	}
	return 201, object{}
}
