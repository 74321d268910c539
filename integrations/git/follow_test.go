package git

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/testkit/gittest"
)

func TestAConflictIsLeftToPeople(t *testing.T) {
	git := gittest.New(t, values("2.4.0"))
	mux := http.NewServeMux()
	mux.Handle("/acme/", git.Handler)
	mux.HandleFunc("GET /api/v3/repos/acme/deploy/pulls/1", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"number": 1, "html_url": "https://example.com/pull/1", "state": "open", "head": {"sha": "abc"}, "mergeable": false, "mergeable_state": "dirty"}`)
	})
	git.Handler = mux
	o := newTestOptions(t, git.URL, git.Token)
	o.Forge = "github"
	r := newRollback(t, o, writeMerge)
	place := proposal.Place{Repository: git.URL, Branch: "main", Path: "production/values.yaml"}
	r.Last = proposal.Status{State: proposal.Open, Number: 1, Commit: "abc", Merges: true, Place: place}

	r.step(proposal.Open, "It needs a person, because it has a conflict")
	if r.Last.Merges {
		t.Error("Bakewatch would still merge it")
	}
}
