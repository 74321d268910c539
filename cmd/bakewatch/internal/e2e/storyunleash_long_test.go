//go:build long

package e2e

import (
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

const (
	unleashAdminToken   = "*:*.story-admin-token"
	unleashStartTimeout = 3 * time.Minute // it runs hundreds of migrations
)

// runUnleashCommandInStory is the commands "unleash start" and "unleash METHOD PATH [JSON]".
func runUnleashCommandInStory(ts *testscript.TestScript, neg bool, args []string) {
	if !neg && slices.Equal(args, []string{"start"}) {
		startUnleashOrSkip(ts)
		return
	}
	if neg || len(args) < 2 {
		ts.Fatalf("usage: unleash start | unleash METHOD PATH [JSON]")
	}
	ts.Check(callUnleash(args[0], ts.ReadFile("unleash.url")+args[1], strings.Join(args[2:], " "), ts.Stdout()))
}

func callUnleash(method, address, body string, output io.Writer) error {
	request, err := http.NewRequest(method, address, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header = http.Header{"Authorization": {unleashAdminToken}, "Content-Type": {"application/json"}}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if _, err = io.Copy(output, response.Body); response.StatusCode >= 300 {
		return errors.New(response.Status)
	}
	return err
}

// startUnleashOrSkip writes the files unleash.url and unleash.token.
func startUnleashOrSkip(ts *testscript.TestScript) {
	s, folder := storyStateOfScript(ts), filepath.Join(repositoryRoot, "tools", "unleash")
	node, nodeErr := exec.LookPath("node")
	if _, err := os.Stat(filepath.Join(folder, "node_modules", ".package-lock.json")); err != nil || nodeErr != nil {
		s.Skip("Unleash is missing: install Node.js and npm, then run make unleash")
	}
	env := []string{"DATABASE_HOST=" + startPostgreSQLOrSkip(s).socketFolder, "INIT_ADMIN_API_TOKENS=" + unleashAdminToken}
	unleash := startTestProgram(s, node, folder, &testkit.Output{}, env, "start.js")
	ts.Defer(unleash.kill)
	var outcome []string
	testkit.Poll(s, 100*time.Millisecond, unleashStartTimeout, "Unleash has started", func() bool {
		outcome = regexp.MustCompile(`ready at (\S+)\n|exits with`).FindStringSubmatch(unleash.output.String())
		return outcome != nil
	})
	if outcome[1] == "" {
		ts.Fatalf("Unleash didn't start:\n%s", unleash.output)
	}
	waitUntilInTestScript(ts, "Unleash accepts its token", func() bool { return callUnleash("GET", outcome[1]+"/api/admin/projects", "", io.Discard) == nil })
	ts.Check(os.WriteFile(ts.MkAbs("unleash.url"), []byte(outcome[1]), 0o600))
	ts.Check(os.WriteFile(ts.MkAbs("unleash.token"), []byte(unleashAdminToken), 0o600))
}
