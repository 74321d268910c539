package git

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/testkit/gittest"
)

// answers maps routes below a repository, such as "GET /pulls", to a status and a body.
type answers map[string]string

// newHost puts an API with fixed answers beside a real repository.
func newHost(t *testing.T, kind forgeKind, special answers) (*gittest.Repository, *options) {
	git := gittest.New(t, values("2.4.0"))
	usual := answers{
		"GET ": "200 {}", "GET /branches/main": `200 {"protected": true}`, "GET /rules/branches/main": "200 []", "POST /pulls": "422 {}", "GET /pulls": "200 []",
		"GET /rulesets/0": `200 {"current_user_can_bypass": "never"}`,
		"GET /pulls/1":    `200 {"number": 1, "state": "open", "title": "revert: it", "head": {"sha": "abc"}, "mergeable_state": "clean"}`,
	}
	if kind == "gitlab" {
		usual = answers{
			"GET ": `200 {"permissions": {"project_access": {"access_level": 30}}}`, "POST /merge_requests": "400 {}", "GET /push_rule": "200 null",
			"GET /repository/branches/main": `200 {"protected": true}`, "GET /protected_branches": `200 [{"name": "main", "merge_access_levels": [{"access_level": 30}]}]`,
			"GET /merge_requests/1": `200 {"iid": 1, "state": "opened", "title": "revert: it", "sha": "abc", "detailed_merge_status": "mergeable"}`,
		}
	}
	maps.Copy(usual, special)
	intercept(git, func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasPrefix(r.URL.Path, "/api/") {
			return false
		}
		_, route, _ := strings.Cut(r.URL.Path, "acme/deploy")
		code, body, _ := strings.Cut(cmp.Or(usual[r.Method+" "+route], "404 Not Found"), " ")
		status, _ := strconv.Atoi(code)
		if r.Header.Get("Authorization") != "Bearer "+git.Token {
			status = 401
		}
		http.Error(w, body, status)
		return true
	})
	o := newTestOptions(t, git.URL, git.Token)
	o.Forge = kind
	return git, o
}

func intercept(git *gittest.Repository, answer func(http.ResponseWriter, *http.Request) bool) {
	next := git.Handler
	git.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !answer(w, r) {
			next.ServeHTTP(w, r)
		}
	})
}

func peekBody(r *http.Request) string {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	return string(body)
}

func newOpenRollback(t *testing.T, o *options) *rollback {
	r := newRollback(t, o, writeMerge)
	r.Last = proposal.Status{State: proposal.Open, Number: 1, Commit: "abc", Merges: true, Place: proposal.Place{Repository: o.Repositories[0], Branch: "main"}}
	return r
}

func (r *rollback) captureLog() *strings.Builder {
	var log strings.Builder
	r.log = slog.New(slog.NewTextHandler(&log, nil))
	return &log
}

func (r *rollback) check(want string) {
	r.t.Helper()
	got, err := r.CheckProposal(r.t.Context(), nil)
	if err != nil {
		got = "error: " + err.Error()
	}
	if !strings.Contains(got, want) || strings.Contains(got, "opens and merges") != strings.Contains(want, "opens and merges") {
		r.t.Errorf("the check says %q, want %q", got, want)
	}
}

func TestTheCheckPromisesOnlyWhatTheRulesAllow(t *testing.T) {
	t.Parallel()
	const rules, classic = "GET /rules/branches/main", `200 {"protected": true, "protection": {"enabled": true}}`
	const refused = "error: the rollback's push would be refused, because "
	for name, c := range map[string]struct {
		kind forgeKind
		answers
		want string
	}{
		"harmless rules":     {"github", answers{rules: `200 [{"type": "pull_request"}, {"type": "commit_message_pattern", "parameters": {"operator": "starts_with", "pattern": "revert"}}]`}, "opens and merges"},
		"a queue":            {"github", answers{rules: `200 [{"type": "merge_queue"}]`}, "people must merge, because the branch has a merge queue"},
		"a bypass":           {"github", answers{rules: `200 [{"type": "update"}]`, "GET /rulesets/0": `200 {"current_user_can_bypass": "always"}`}, "may be refused: only certain roles"},
		"reviews":            {"github", answers{rules: `200 [{"type": "pull_request", "parameters": {"required_approving_review_count": 1}}]`}, "waits for approvals"},
		"hidden rulesets":    {"github", answers{rules: "403 No"}, `couldn't read the rulesets: "No"`},
		"hidden protection":  {"github", answers{"GET /branches/main": classic}, "couldn't read the branch's protection"},
		"classic signatures": {"github", answers{"GET /branches/main": classic, "GET /branches/main/protection": `200 {"required_signatures": {"enabled": true}}`}, "because a rule requires signed"},
		"rules on all heads": {"github", answers{"GET /rules/branches/bakewatch/checkout-production-0123456789ab": `200 [{"type": "required_signatures"}]`}, refused + "a rule requires signed"},
		"a conventional one": {"gitlab", answers{"GET /push_rule": `200 {"commit_message_regex": "^(fix|revert): .+$"}`}, "opens and merges"},
		"a ticket":           {"gitlab", answers{"GET /push_rule": `200 {"commit_message_regex": "OPS-"}`}, refused + "the pattern `OPS-`"},
		"hidden push rules":  {"gitlab", answers{"GET /push_rule": "403 No"}, "couldn't read the push rules"},
		"a low role":         {"gitlab", answers{"GET /protected_branches": `200 [{"name": "ma*", "merge_access_levels": [{"access_level": 40}]}]`}, "because the token's role may not"},
		"a group":            {"gitlab", answers{"GET /protected_branches": `200 [{"name": "*", "merge_access_levels": [{"access_level": 30, "group_id": 7}]}]`}, "couldn't tell"},
		"a train":            {"gitlab", answers{"GET ": `200 {"merge_trains_enabled": true}`}, "merge trains"},
		"approval rules":     {"gitlab", answers{"GET /approval_rules": `200 [{"approvals_required": 2}]`}, "waits for approvals"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, o := newHost(t, c.kind, c.answers)
			newRollback(t, o, writeMerge).check(c.want)
		})
	}
}

func TestARefusedMergeIsQuotedOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind   forgeKind
		status int
		answers
		want string
	}{
		"a queue is left to people": {"github", 405, answers{"GET /rules/branches/main": `200 [{"type": "merge_queue"}]`}, "needs a person"},
		"an unknown rule may pass":  {"github", 405, nil, "keeps trying"},
		"a missing right":           {"github", 403, nil, "keeps trying"},
		"a role":                    {"gitlab", 401, nil, "role may not merge"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			git, o := newHost(t, c.kind, c.answers)
			var calls atomic.Int32
			intercept(git, func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method != "PUT" || !strings.Contains(peekBody(r), `"revert: it`) {
					return false
				}
				http.Error(w, fmt.Sprintf(`{"message": "Not today,\n%s (request %d)"}`, git.Token, calls.Add(1)), c.status)
				return true
			})
			r := newOpenRollback(t, o)
			log := r.captureLog()
			r.step(proposal.Open, c.want)
			first := r.Last
			r.step(proposal.Open, `"Not today, [redacted] (request 1)"`)
			if r.Last != first || strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), "Not today") {
				t.Errorf("got %+v after %+v, and the log %s", r.Last, first, log)
			}
		})
	}
}

func TestAForbiddenMethodDoesNotHideTheRefusal(t *testing.T) {
	t.Parallel()
	git, o := newHost(t, "github", answers{"PUT /pulls/1/merge": "405 Not today"})
	intercept(git, func(w http.ResponseWriter, r *http.Request) bool {
		isSquash := strings.Contains(peekBody(r), "squash")
		if isSquash {
			http.Error(w, "Squash merges are not allowed on this repository.", http.StatusMethodNotAllowed)
		}
		return isSquash
	})
	newOpenRollback(t, o).step(proposal.Open, `answers "Not today" (status 405) and "Squash`)
}

func TestARefusedPushIsQuoted(t *testing.T) {
	t.Parallel()
	git, o := newHost(t, "github", answers{"POST /pulls": `201 {"number": 1}`})
	hook := "#!/bin/sh\nif grep -q heads/main; then echo Not on Fridays; exit 1; fi\n"
	if err := os.WriteFile(filepath.Join(git.Dir, "hooks", "pre-receive"), []byte(hook), 0o700); err != nil {
		t.Fatal(err)
	}
	r := newRollback(t, o, writePush)
	log := r.captureLog()
	r.step(proposal.Open, `because the push was refused: "pre-receive hook declined: Not on Fridays"`)
	if !strings.Contains(log.String(), "Not on Fridays") {
		t.Errorf("the log has %q", log)
	}
}

func TestARateLimitHoldsAcrossStepsAndServices(t *testing.T) {
	t.Parallel()
	for _, limited := range []string{"/api/", "/acme/"} {
		git, o := newHost(t, "github", nil)
		var calls atomic.Int32
		intercept(git, func(w http.ResponseWriter, r *http.Request) bool {
			if !strings.HasPrefix(r.URL.Path, limited) {
				return false
			}
			calls.Add(1)
			w.Header().Set("Retry-After", "3000")
			http.Error(w, "Slow down", http.StatusForbidden)
			return true
		})
		r, other := newRollback(t, o, writeMerge), newRollback(t, o, writePush)
		other.factory = r.factory
		r.fail(actions.ErrorClassSafeToRetry, "Slow down")
		r.fail(actions.ErrorClassSafeToRetry, "try again in")
		other.check("try again in")
		if limited == "/api/" {
			other.step(proposal.Agreed, "has pushed")
		}
		if calls.Load() != 1 {
			t.Errorf("%s got %d calls", limited, calls.Load())
		}
	}
}

func TestAzureDevOpsGetsARollback(t *testing.T) {
	t.Parallel()
	git := gittest.New(t, values("2.4.0"))
	intercept(git, func(w http.ResponseWriter, r *http.Request) bool {
		switch _, token, _ := r.BasicAuth(); {
		case token != git.Token:
			http.Error(w, "<html>Sign In", http.StatusNonAuthoritativeInfo)
		case strings.HasSuffix(r.URL.Path, "upload-pack") && !strings.Contains(peekBody(r), "multi_ack"):
			http.Error(w, "TF401041", 400)
		default:
			return false
		}
		return true
	})
	address := strings.NewReplacer("//", "//acme@", "deploy.git", "Web%20Shop/_git/deploy").Replace(git.URL)
	newRollback(t, newTestOptions(t, address, "expired"), writePush).fail(actions.ErrorClassPermanent, "check that the token")
	r := newRollback(t, newTestOptions(t, address, git.Token), writePush)
	r.check("couldn't read the branch's rules")
	r.step(proposal.Agreed, "has pushed")
	if !isSameRepository("https://acme@dev.azure.com/acme/Web%20Shop/_git/deploy", "git@ssh.dev.azure.com:v3/acme/Web%20Shop/deploy") {
		t.Error("its two clone URLs name different repositories")
	}
}
