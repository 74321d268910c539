package forge

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/commitstatus"
	"github.com/bakewatch/bakewatch/internal/testkit/giteatest"
)

func newStatus(commit string, state commitstatus.State) commitstatus.Status {
	return commitstatus.Status{Commit: commit, State: state, Context: "bakewatch/shop (production)", Description: "Text.", URL: "https://example.com/1"}
}

// runStatusSuite takes the forge's words for pending, success, failure and no verdict.
func runStatusSuite(t *testing.T, w world, commit, words string, list func() []giteatest.Status) {
	cfg := w.config()
	cfg.IsForStatuses = true
	f := connect(t, cfg)
	t.Run("each state is set once, also by a short hash", func(t *testing.T) {
		for i, state := range []commitstatus.State{commitstatus.Pending, commitstatus.Success, commitstatus.Failure, commitstatus.NoVerdict} {
			s := newStatus(commit[:7], state)
			must(t, f.SetStatus(t.Context(), s))
			all := list()
			must(t, f.SetStatus(t.Context(), s))
			want := giteatest.Status{State: strings.Fields(words)[i], Context: s.Context, Description: s.Description, URL: s.URL}
			if all[len(all)-1] != want || len(list()) != len(all) {
				t.Errorf("%s: got %+v", state, list())
			}
		}
	})
	t.Run("long texts fit, and long contexts stay apart", func(t *testing.T) {
		long, before := strings.Repeat("x", 10_000), len(list())
		for _, end := range []string{"a", "b"} {
			must(t, f.SetStatus(t.Context(), commitstatus.Status{Commit: commit, State: commitstatus.Pending, Context: long + end, Description: long, URL: long}))
		}
		if added := len(list()) - before; added != 2 {
			t.Errorf("got %d statuses", added)
		}
	})
	t.Run("only a known hash gets a status", func(t *testing.T) {
		w.push("abcdef01")
		for commit, want := range map[string]string{strings.Repeat("e", 40): "has this commit", "eeeeeee": "has this commit", "../pulls": "not the hash", "abcdef01": "no commit whose hash"} {
			wantError(t, f.SetStatus(t.Context(), newStatus(commit, commitstatus.Pending)), actions.ErrorClassPermanent, want)
		}
	})
	t.Run("a weak token can be replaced in time", func(t *testing.T) {
		cfg.Token = outbound.NewSecret(w.readOnlyToken())
		wantError(t, connect(t, cfg).SetStatus(t.Context(), newStatus(commit, commitstatus.Pending)), actions.ErrorClassSafeToRetry, statusRights[cfg.Kind])
	})
	t.Run("the check finds an archive", func(t *testing.T) {
		must(t, f.CheckStatusAccess(t.Context()))
		w.archive()
		wantError(t, f.CheckStatusAccess(t.Context()), actions.ErrorClassPermanent, "archived")
	})
}

func TestStandInsPassTheStatusSuite(t *testing.T) {
	for kind, words := range map[string]string{"github": "pending success failure error", "gitlab": "pending success failed canceled"} {
		t.Run(kind, func(t *testing.T) {
			s := newStandIn(t, kind)
			runStatusSuite(t, s, standInCommit, words, s.listStatuses)
		})
	}
}

func TestGitLabResolvesTheStatusInItsOwnPipeline(t *testing.T) {
	s := newStandIn(t, "gitlab")
	f, status := connect(t, s.cfg), newStatus(standInCommit, commitstatus.Pending)
	must(t, f.SetStatus(t.Context(), status))
	status.URL = "https://example.com/2"
	must(t, f.SetStatus(t.Context(), status))
	s.newestPipeline++
	status.State = commitstatus.Failure
	must(t, f.SetStatus(t.Context(), status))
	if len(s.statuses) != 1 || s.statuses[0].State != "failed" {
		t.Errorf("got %+v", s.statuses)
	}
}

func TestNoStatusJoinsTheRollbacksPipelineOnGitLab(t *testing.T) {
	ofRollback := []object{{"key": "BAKEWATCH_TO", "value": "1.0"}}
	for name, c := range map[string]struct {
		variables map[int][]object
		want      int // 0: it waits
	}{
		"a rollback with variables": {map[int][]object{2: ofRollback}, 1},
		"a rollback with inputs":    {map[int][]object{2: {}}, 1},
		"another program's":         {map[int][]object{2: {{"key": "DEPLOY", "value": "1"}}}, 2},
		"only rollbacks":            {map[int][]object{1: ofRollback, 2: ofRollback}, 0},
	} {
		s := newStandIn(t, "gitlab")
		s.newestPipeline, s.variablesByPipeline = 2, c.variables
		err := connect(t, s.cfg).SetStatus(t.Context(), newStatus(standInCommit, commitstatus.Failure))
		if c.want == 0 {
			wantError(t, err, actions.ErrorClassSafeToRetry, "waits until it ends")
		} else if err != nil || s.statuses[0].pipeline != c.want {
			t.Errorf("%s: got %+v, %v", name, s.statuses, err)
		}
	}
}

func TestErrorsOfStatusesHideTheToken(t *testing.T) {
	for _, kind := range []string{"github", "gitlab"} {
		cfg := newStandIn(t, kind).cfg
		cfg.Token = outbound.NewSecret("expired-secret")
		wantError(t, connect(t, cfg).SetStatus(t.Context(), newStatus(standInCommit, commitstatus.Pending)), actions.ErrorClassSafeToRetry, "Bearer [redacted]")
	}
}
