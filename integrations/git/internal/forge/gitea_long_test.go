//go:build long

package forge

import (
	"crypto/rand"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/testkit/giteatest"
)

func TestRealGiteaPassesTheSuite(t *testing.T) {
	server := giteatest.Start(t, freeport.Reserve)
	runSuite(t, func(t *testing.T) world {
		w := realGitea{t, server, server.NewRepository(t, map[string]string{"version": "0"})}
		w.Call(t, "POST", "/branches", giteatest.Object{"new_branch_name": base})
		w.push(head)
		return w
	})
	t.Run("quoted text is rendered as text", func(t *testing.T) {
		html := string(server.Call(t, "POST", "/markdown", giteatest.Object{"Mode": "comment", "Text": "- Why:" + Quote(strings.Join(markup, "\n")) + "**end**"}))
		if strings.Contains(html, "<a ") || strings.Contains(html, "<img") || strings.Count(html, "<strong>") != 1 {
			t.Error(html)
		}
	})
	t.Run("a person's rebase is seen", func(t *testing.T) {
		t.Parallel()
		w := realGitea{t, server, server.NewRepository(t, map[string]string{"version": "2\n"})}
		w.Commit(t, "back", "Go back", map[string]string{"version": "1\n"})
		f := connect(t, w.config())
		pull, err := f.Open(t.Context(), "back", "main", "Go back", "")
		must(t, err)
		w.Merge(t, pull.Number, "rebase")
		pull, _, err = f.Find(t.Context(), "back", "main")
		if err != nil || pull.MergeCommit != w.tip("main") || w.Read(t, "main", "version") != "1\n" || !strings.HasSuffix(w.Diff(t, pull.Number), "-2\n+1\n") {
			t.Errorf("got %+v, %v", pull, err)
		}
	})
}

type realGitea struct {
	t      *testing.T
	server *giteatest.Server
	*giteatest.Repository
}

func (g realGitea) config() Config {
	return Config{Kind: "gitea", RepositoryURL: g.URL, Token: outbound.NewSecret(g.server.Token)}
}

func (g realGitea) readOnlyToken() string    { return g.server.NewToken(g.t, "read:repository") }
func (g realGitea) tip(branch string) string { return g.Head(g.t, branch) }
func (g realGitea) deleteHead()              { g.Call(g.t, "DELETE", "/branches/"+url.PathEscape(head), nil) }
func (g realGitea) requireApproval()         { g.Protect(g.t, base, 1) }
func (g realGitea) archive()                 { g.Call(g.t, "PATCH", "", giteatest.Object{"archived": true}) }
func (g realGitea) countPulls() int          { return len(g.PullRequests(g.t)) }

func (g realGitea) push(branch string) {
	g.Commit(g.t, branch, "Set the version", map[string]string{"version": rand.Text()})
}

func (g realGitea) openFromFork() {
	g.server.Call(g.t, "POST", "/orgs", giteatest.Object{"username": "strangers"})
	g.Call(g.t, "POST", "/forks", giteatest.Object{"organization": "strangers"})
	g.Call(g.t, "POST", "/pulls", giteatest.Object{"head": "strangers:" + head, "base": base, "title": "Mine"})
}

func (g realGitea) allowOnlySquash() {
	g.Call(g.t, "PATCH", "", giteatest.Object{
		"has_pull_requests": true, "allow_merge_commits": false, "allow_rebase": false, "allow_rebase_explicit": false, "allow_fast_forward_only_merge": false,
	})
}

func (g realGitea) countComments(number int) int {
	return strings.Count(string(g.Call(g.t, "GET", fmt.Sprintf("/issues/%d/comments", number), nil)), `"body":`)
}

func TestRealGiteaPassesTheStatusSuite(t *testing.T) {
	server := giteatest.Start(t, freeport.Reserve)
	w := realGitea{t, server, server.NewRepository(t, map[string]string{"version": "0"})}
	commit := w.tip("main")
	runStatusSuite(t, w, commit, "pending success failure error", func() []giteatest.Status { return w.Statuses(t, commit) })
}
