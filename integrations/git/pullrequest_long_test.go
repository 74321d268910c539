//go:build long

package git

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/testkit/giteatest"
)

// giteaRollback is a rollback in its own repository.
type giteaRollback struct {
	*rollback
	repository *giteatest.Repository
}

func TestPullRequestsOnGitea(t *testing.T) {
	server := giteatest.Start(t, freeport.Reserve)
	for name, c := range map[string]struct {
		write          writeMode
		story          func(giteaRollback)
		state, version string // of the one pull request, and of main
	}{
		"people merge one line":                  {writePullRequest, giteaRollback.mergeByHand, "closed", "2.3.9"},
		"a false alarm closes it":                {writePullRequest, giteaRollback.withdraw, "closed", "2.4.0"},
		"a fix closes it":                        {writePullRequest, giteaRollback.fixForward, "closed", "2.4.1"},
		"people close it, and it stays closed":   {writePullRequest, giteaRollback.closeByHand, "closed", "2.4.0"},
		"Bakewatch merges it":                    {writeMerge, giteaRollback.waitForOwnMerge, "closed", "2.3.9"},
		"Bakewatch merges no commits of others":  {writePullRequest, giteaRollback.changeBranch, "open", "2.4.0"},
		"a protected branch gets a pull request": {writePush, giteaRollback.protect, "open", "2.4.0"},
		"a refusal for approvals is quoted":      {writeMerge, giteaRollback.requireApproval, "open", "2.4.0"},
		"a refusal for a role is quoted":         {writeMerge, giteaRollback.requireRole, "open", "2.4.0"},
		"a refusal for signatures is quoted":     {writeMerge, giteaRollback.requireSignatures, "open", "2.4.0"},
		"a revert is never pushed":               {writePush, giteaRollback.changeConfiguration, "open", "2.4.0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := server.NewRepository(t, values("2.3.9"))
			g.Commit(t, "main", "Release", values("2.4.0"))
			o := newTestOptions(t, g.URL, server.Token)
			o.Forge = "gitea"
			c.story(giteaRollback{newRollback(t, o, c.write), g})
			prs, file := g.PullRequests(t), g.Read(t, "main", "production/values.yaml")
			if len(prs) != 1 || prs[0].State != c.state || !strings.Contains(file, c.version) {
				t.Errorf("got %+v and %s", prs, file)
			}
		})
	}
}

func (r giteaRollback) mergeByHand() {
	r.step(proposal.Open, "waits for you")
	r.stepAfterCrash(proposal.Open, "waits for you")
	diff, body := r.repository.Diff(r.t, 1), r.repository.PullRequests(r.t)[0].Body
	if strings.Count(diff, "\n+ ") != 1 || !strings.Contains(body, r.Link) || !strings.Contains(body, "4.1% of requests fail") {
		r.t.Errorf("got %s\n%s", body, diff)
	}
	r.repository.Merge(r.t, 1, "squash")
	r.step(proposal.Agreed, "was merged")
	if head := r.repository.Head(r.t, "main"); r.Last.Commit != head {
		r.t.Errorf("the commit is %s, want %s", r.Last.Commit, head)
	}
}

func (r giteaRollback) withdraw() {
	r.step(proposal.Open, "")
	r.Withdraw = "it was a false alarm"
	r.step(proposal.Withdrawn, r.Withdraw)
}

func (r giteaRollback) fixForward() {
	r.step(proposal.Open, "")
	r.step(proposal.Open, "")
	r.repository.Commit(r.t, "main", "Fix", values("2.4.1"))
	r.step(proposal.Withdrawn, "Git names 2.4.1 now")
}

func (r giteaRollback) closeByHand() {
	r.step(proposal.Open, "")
	r.repository.Close(r.t, 1)
	r.step(proposal.Closed, "without a merge")
	r.stepAfterCrash(proposal.Closed, "without a merge")
}

func (r giteaRollback) waitForOwnMerge() {
	r.check("opens and merges")
	r.stepUntil("was merged")
	if branch := string(r.repository.Call(r.t, "GET", "/branches/main", nil)); !strings.Contains(branch, `"revert: roll back checkout in production to 2.3.9 (#1)`) {
		r.t.Errorf("got %s", branch)
	}
}

func (r giteaRollback) requireApproval() {
	r.repository.Protect(r.t, "main", 1)
	r.check("waits for approvals")
	r.stepUntil("enough approvals")
}

func (r giteaRollback) requireRole() {
	r.repository.Call(r.t, "POST", "/branch_protections", giteatest.Object{"rule_name": "main", "enable_merge_whitelist": true})
	r.check("people must merge, because the token's role")
	r.stepUntil(`needs a person, because the forge answers "User not allowed`)
}

func (r giteaRollback) requireSignatures() {
	r.repository.Call(r.t, "POST", "/branch_protections", giteatest.Object{"rule_name": "ma*", "require_signed_commits": true})
	r.check("a rule requires signed commits")
	r.stepUntil("wont sign")
}

func (r giteaRollback) stepUntil(text string) {
	giteatest.Eventually(r.t, func() (err error) {
		if r.Last, err = r.Advance(r.t.Context(), r.Request); err == nil && !strings.Contains(r.Last.Text, text) {
			return fmt.Errorf("got %+v", r.Last)
		}
		return err
	})
}

func (r giteaRollback) changeBranch() {
	r.step(proposal.Open, "")
	r.repository.Commit(r.t, r.nameBranch(testKey), "Sneak in", map[string]string{"more.yaml": "a: 1"})
	r.with.Write, r.Last.Merges = writeMerge, true // as if it had waited for checks
	r.stepUntil("its branch was changed")
}

func (r giteaRollback) protect() {
	r.repository.Protect(r.t, "main", 1)
	if err := r.CheckRollback(r.t.Context()); err == nil || !strings.Contains(err.Error(), "protected") {
		r.t.Errorf("the check returned %v", err)
	}
	r.step(proposal.Open, "the push was refused")
}

func (r giteaRollback) changeConfiguration() {
	files := values("2.4.0")
	files["production/values.yaml"] += "pool: 1\r\n"
	r.repository.Commit(r.t, "main", "Shrink the pool", files)
	r.subject.FromVersion, r.subject.TargetVersion = "2.4.0+config.5d41402a", "2.4.0"
	r.step(proposal.Open, "needs a person")
	r.step(proposal.Open, "needs a person")
	if diff := r.repository.Diff(r.t, 1); !strings.Contains(diff, "\n-pool: 1") {
		r.t.Errorf("got %s", diff)
	}
}
