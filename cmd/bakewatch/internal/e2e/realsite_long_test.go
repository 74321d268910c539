//go:build long

package e2e

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

// realSite is the folder of a daemon that watches real programs, and what its executor and its channels call.
type realSite struct {
	operatorFixture
	URL string // of the deployment tool and the channels

	messages map[string][]actions.Message // by channel; needs mu
}

func newRealSite(t *testing.T) realSite {
	daemon := &daemonFixture{T: t, Dir: t.TempDir(), daemonOutput: &testkit.Output{}}
	return realSite{operatorFixture: operatorFixture{daemonFixture: daemon}, messages: map[string][]actions.Message{}}
}

// skipIfMissing fails the test in the CI, which must have everything.
func skipIfMissing(t *testing.T, err error) {
	t.Helper()
	switch {
	case err != nil && os.Getenv("CI") != "":
		t.Fatal(err)
	case err != nil:
		t.Skipf("%v: see README.md in this folder", err)
	}
}

func skipWithoutPrograms(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		_, err := exec.LookPath(program)
		skipIfMissing(t, err)
	}
}

func (f *realSite) reservePort() int {
	address, err := freeport.Reserve(f.Context())
	if err != nil {
		f.Fatal(err)
	}
	return address.Port
}

// serveToolAndChannels adds the channels pager and chat to the tool, and writes the files that name them.
func (f *realSite) serveToolAndChannels(tool *http.ServeMux) {
	tool.HandleFunc("POST /{channel}", func(_ http.ResponseWriter, r *http.Request) {
		var m actions.Message
		err := json.NewDecoder(r.Body).Decode(&m)
		if err != nil {
			return
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		channel := r.PathValue("channel")
		f.messages[channel] = append(f.messages[channel], m)
	})
	server := httptest.NewServer(tool)
	f.Cleanup(server.Close)
	f.URL = server.URL
	f.createOrReplaceDaemonFile("secret", newTestWebhookSecret())
	f.createOrReplaceDaemonFile("pager.url", f.URL+"/pager")
	f.createOrReplaceDaemonFile("chat.url", f.URL+"/chat")
}

func (f *realSite) messagesTo(channel, service string) []actions.Message {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(f.messages[channel]), func(m actions.Message) bool { return m.Service != service })
}
