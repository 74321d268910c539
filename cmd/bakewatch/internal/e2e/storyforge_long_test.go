//go:build long

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/internal/testkit/giteatest"
)

// storyForge is a real Gitea behind a proxy that can fail.
type storyForge struct {
	repository *giteatest.Repository
	isDown     atomic.Bool
}

// runForgeCommandInStory is the command "forge start|down|up|commit VARIABLE|shows COMMIT STATES".
func runForgeCommandInStory(ts *testscript.TestScript, neg bool, args []string) {
	s := storyStateOfScript(ts)
	f := &s.forge
	switch command := strings.Join(args, " "); {
	case neg:
		ts.Fatalf("forge can't be negated")
	case command == "start":
		f.start(ts, s)
	case command == "down", command == "up":
		f.isDown.Store(command == "down")
	case len(args) == 2 && args[0] == "commit":
		ts.Setenv(args[1], f.repository.Commit(s, "main", "Change it", map[string]string{"code": args[1]}))
	case len(args) == 3 && args[0] == "shows":
		waitUntilInTestScript(ts, command, func() bool { return f.listStates(s, args[1]) == args[2] })
		fmt.Fprintln(ts.Stdout(), f.repository.Statuses(s, args[1]))
	default:
		ts.Fatalf("usage: forge start|down|up|commit VARIABLE|shows COMMIT STATES")
	}
}

func (f *storyForge) listStates(s *story, commit string) string {
	var states []string
	for _, status := range f.repository.Statuses(s, commit) {
		states = append(states, status.State)
	}
	return strings.Join(states, ",")
}

func (f *storyForge) start(ts *testscript.TestScript, s *story) {
	gitea := giteatest.Start(s, freeport.Reserve)
	f.repository = gitea.NewRepository(s, map[string]string{"code": "first"})
	target, err := url.Parse(gitea.URL)
	ts.Check(err)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f.isDown.Load() {
			http.Error(w, "the forge is down", http.StatusBadGateway)
			return
		}
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	ts.Defer(proxy.Close)
	address := strings.Replace(f.repository.URL, gitea.URL, proxy.URL, 1)
	ts.Check(os.WriteFile(ts.MkAbs("gitea.token"), []byte(gitea.NewToken(s, "write:repository")), 0o600))
	ts.Check(os.WriteFile(ts.MkAbs("daemon.toml"), []byte(strings.ReplaceAll(ts.ReadFile("daemon.toml"), "$REPOSITORY", address)), 0o600))
}
