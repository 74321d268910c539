package giteatest

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

// Repository is a private repository whose default branch is main.
type Repository struct {
	URL    string // to clone
	server *Server
	path   string
}

// PullRequest is a pull request as people see it.
type PullRequest struct {
	Number      int
	URL         string `json:"html_url"`
	Title, Body string
	State       string // open or closed
	Merged      bool
	Head        struct{ Label, SHA string } // the label is the branch
}

// NewRepository creates a repository with one commit of the files, given by path.
func (s *Server) NewRepository(t testing.TB, files map[string]string) *Repository {
	t.Helper()
	name := "deploy-" + strings.ToLower(rand.Text()[:8])
	s.Call(t, http.MethodPost, "/user/repos", Object{"name": name, "private": true, "default_branch": "main"})
	r := &Repository{URL: s.URL + "/" + User + "/" + name + ".git", server: s, path: "/repos/" + User + "/" + name}
	r.Commit(t, "main", "Add the files", files)
	return r
}

// Call is Server.Call for a path below the repository's.
func (r *Repository) Call(t testing.TB, method, path string, body Object) []byte {
	t.Helper()
	return r.server.Call(t, method, r.path+path, body)
}

// Commit writes files and returns the commit. A branch that is missing starts from main.
func (r *Repository) Commit(t testing.TB, branch, message string, files map[string]string) string {
	t.Helper()
	from := branch
	if _, err := r.server.try(t, http.MethodGet, r.path+"/branches/"+url.PathEscape(branch), nil); err != nil {
		from = "main"
	}
	var changes []Object
	for path, content := range files {
		change := Object{"operation": "create", "path": path, "content": []byte(content)}
		if old, err := r.server.try(t, http.MethodGet, r.path+"/contents/"+path+"?ref="+url.QueryEscape(from), nil); err == nil && old[0] == '{' {
			change["operation"], change["sha"] = "update", decode[struct{ SHA string }](t, old).SHA
		}
		changes = append(changes, change)
	}
	answer := r.Call(t, http.MethodPost, "/contents", Object{"branch": from, "new_branch": branch, "message": message, "files": changes})
	return decode[struct{ Commit struct{ SHA string } }](t, answer).Commit.SHA
}

// Read returns a file of a branch or commit.
func (r *Repository) Read(t testing.TB, ref, path string) string {
	t.Helper()
	return string(r.Call(t, http.MethodGet, "/raw/"+path+"?ref="+url.QueryEscape(ref), nil))
}

// Head returns the last commit of a branch.
func (r *Repository) Head(t testing.TB, branch string) string {
	t.Helper()
	return decode[struct{ Commit struct{ ID string } }](t, r.Call(t, http.MethodGet, "/branches/"+url.PathEscape(branch), nil)).Commit.ID
}

// Protect refuses all pushes to a branch, and merges with fewer approvals.
func (r *Repository) Protect(t testing.TB, branch string, approvals int) {
	t.Helper()
	r.Call(t, http.MethodPost, "/branch_protections", Object{"rule_name": branch, "required_approvals": approvals})
}

// PullRequests returns the first 50 pull requests in any state, the oldest first.
func (r *Repository) PullRequests(t testing.TB) []PullRequest {
	t.Helper()
	return decode[[]PullRequest](t, r.Call(t, http.MethodGet, "/pulls?state=all&sort=oldest&limit=50", nil))
}

// Diff returns the unified diff of a pull request.
func (r *Repository) Diff(t testing.TB, number int) string {
	t.Helper()
	return string(r.Call(t, http.MethodGet, fmt.Sprintf("/pulls/%d.diff", number), nil))
}

// Merge merges a pull request, even without approvals, and deletes its branch. The style is merge, squash or rebase.
func (r *Repository) Merge(t testing.TB, number int, style string) {
	t.Helper()
	Eventually(t, func() error {
		_, err := r.server.try(t, http.MethodPost, fmt.Sprintf("%s/pulls/%d/merge", r.path, number), Object{"Do": style, "force_merge": true, "delete_branch_after_merge": true})
		return err
	})
}

// Close closes a pull request.
func (r *Repository) Close(t testing.TB, number int) {
	t.Helper()
	r.Call(t, http.MethodPatch, fmt.Sprint("/pulls/", number), Object{"state": "closed"})
}

// Status is a status of a commit.
type Status struct {
	State                string `json:"status"`
	Context, Description string
	URL                  string `json:"target_url"`
}

// Statuses returns the first 50 statuses that a commit has had, the oldest first.
func (r *Repository) Statuses(t testing.TB, commit string) []Status {
	t.Helper()
	return decode[[]Status](t, r.Call(t, http.MethodGet, "/statuses/"+commit+"?sort=highestindex&limit=50", nil))
}
