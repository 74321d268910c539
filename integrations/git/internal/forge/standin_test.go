package forge

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/outbound"
)

type object = map[string]any

// standIn is the state behind the stand-ins of GitHub and GitLab. Its token is an administrator's.
type standIn struct {
	t         *testing.T
	cfg       Config
	mux       *http.ServeMux
	branches  map[string]string
	pulls     []*storedPull
	method    string // the only way to merge
	rule      string // of a ruleset of GitHub
	bypass    string
	intercept http.HandlerFunc

	statuses            []storedStatus
	newestPipeline      int
	variablesByPipeline map[int][]object // of those that the API has started

	isProtected, isArchived, hasConflict, isReader, mayNotMerge bool
}

type storedPull struct {
	number, reads, comments      int
	head, base, body, sha, merge string
	state                        State
	repository                   int // 1 is ours
}

func newStandIn(t *testing.T, kind string) *standIn {
	s := &standIn{t: t, mux: http.NewServeMux(), branches: map[string]string{base: "b0", head: "h0"}, method: "merge"}
	s.intercept = s.mux.ServeHTTP
	var lock sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		lock.Lock()
		defer lock.Unlock()
		s.intercept(w, r)
	}))
	t.Cleanup(server.Close)
	path := map[string]func() string{"github": s.serveGitHub, "gitlab": s.serveGitLab}[kind]()
	s.cfg = Config{Kind: kind, RepositoryURL: server.URL + path, Token: outbound.NewSecret("write-secret")}
	return s
}

type standInCall struct {
	*http.Request
	in   fields
	pull *storedPull
}

// route takes only the documented parameters.
func (s *standIn) route(pattern, parameters string, handle func(standInCall) (int, any)) {
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		c := standInCall{Request: r, in: fields{}}
		for name, values := range r.URL.Query() {
			c.in[name] = values[0]
		}
		if r.Method != "GET" && (r.Header.Get("Content-Type") != "application/json" || json.NewDecoder(r.Body).Decode(&c.in) != nil) {
			s.t.Errorf("%s needs JSON", pattern)
		}
		for name := range c.in {
			if !slices.Contains(strings.Fields(parameters), name) {
				s.t.Errorf("%s has no parameter %s", pattern, name)
			}
		}
		status, answer := s.authorize(c, handle)
		if message, is := answer.(string); is {
			answer = object{"message": message}
		}
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(answer)
	})
}

func (s *standIn) authorize(c standInCall, handle func(standInCall) (int, any)) (int, any) {
	number, _ := strconv.Atoi(c.PathValue("number"))
	switch token := c.Header.Get("Authorization"); {
	case token != "Bearer write-secret" && token != "Bearer read-secret":
		return 401, "Bad credentials: " + token
	case c.Method != "GET" && (token == "Bearer read-secret" || s.isArchived):
		return 403, "Forbidden"
	case number > len(s.pulls), c.PathValue("branch") != "" && s.branches[c.PathValue("branch")] == "":
		return 404, "Not Found"
	case number > 0:
		c.pull = s.pulls[number-1]
	}
	return handle(c)
}

func (s *standIn) add(head, base, body string, repository int) *storedPull {
	s.pulls = append(s.pulls, &storedPull{number: len(s.pulls) + 1, head: head, base: base, body: body, sha: s.branches[head], state: Open, repository: repository})
	return s.pulls[len(s.pulls)-1]
}

func (s *standIn) hasOpen(head, base string) bool {
	return slices.ContainsFunc(s.pulls, func(p *storedPull) bool {
		return p.head == head && p.base == base && p.state == Open && p.repository == 1
	})
}

// list returns the first page.
func (s *standIn) list(c standInCall, head, base, order string, show func(*storedPull) object) (int, any) {
	found := []object{}
	for _, p := range s.pulls {
		if (head == "" || p.head == head) && (base == "" || p.base == base) && (c.in["state"] == "all" || p.state == Open) {
			found = append(found, show(p))
		}
	}
	if order != "asc" {
		slices.Reverse(found)
	}
	size, err := strconv.Atoi(c.in["per_page"])
	if err != nil {
		size = 20
	}
	return 200, found[:min(len(found), size, 100)]
}

// mergeStatus is computed in the background, so the first reads don't have it.
func (s *standIn) mergeStatus(p *storedPull, conflict, checking, blocked, fine string) string {
	switch p.reads++; {
	case s.hasConflict:
		return conflict
	case p.reads <= 3:
		return checking
	case s.isProtected:
		return blocked
	}
	return fine
}

func addComment(c standInCall) (int, any) {
	c.pull.comments++
	return 201, object{"body": c.in["body"]}
}

func (s *standIn) config() Config               { return s.cfg }
func (s *standIn) readOnlyToken() string        { return "read-secret" }
func (s *standIn) tip(branch string) string     { return s.branches[branch] }
func (s *standIn) deleteHead()                  { delete(s.branches, head) }
func (s *standIn) openFromFork()                { s.add(head, base, "", 2) }
func (s *standIn) requireApproval()             { s.isProtected = true }
func (s *standIn) allowOnlySquash()             { s.method = "squash" }
func (s *standIn) archive()                     { s.isArchived = true }
func (s *standIn) countPulls() int              { return len(s.pulls) }
func (s *standIn) countComments(number int) int { return s.pulls[number-1].comments }

func (s *standIn) push(branch string) {
	s.branches[branch], s.hasConflict = rand.Text(), branch == base
	for _, p := range s.pulls {
		p.sha = s.branches[p.head]
	}
}
