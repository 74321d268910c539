package forge

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/testkit/giteatest"
)

const head, base = "bakewatch/shop-1.0+b#7", "env/prod"

// world is a repository with the branches head and base, and what people do to it.
type world interface {
	config() Config
	readOnlyToken() string
	push(branch string) // always to the same line
	tip(branch string) string
	deleteHead()
	openFromFork()
	requireApproval()
	allowOnlySquash()
	archive()
	countPulls() int
	countComments(number int) int
}

func connect(t *testing.T, cfg Config) *Forge {
	t.Helper()
	cfg.Client, _ = outbound.NewClient(outbound.Config{Timeout: 2 * time.Minute})
	f, err := New(cfg)
	must(t, err)
	return f
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, class actions.ErrorClass, text string) {
	t.Helper()
	if err == nil || actions.ClassifyError(err) != class || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v of class %d, want %q of class %d", err, actions.ClassifyError(err), text, class)
	}
}

// open makes answers larger than the client's usual limit.
func open(t *testing.T, f *Forge) PullRequest {
	t.Helper()
	pull, err := f.Open(t.Context(), head, base, "Roll \"shop\"\nback"+strings.Repeat("!", 300), strings.Repeat("ü ", 30000))
	must(t, err)
	return pull
}

func mergeOnceChecked(t *testing.T, f *Forge, pull PullRequest) (after PullRequest, err error) {
	t.Helper()
	giteatest.Eventually(t, func() error {
		after, err = f.Merge(t.Context(), pull)
		if errors.Is(err, ErrNotMergeable) && (strings.Contains(err.Error(), stillChecking) || strings.Contains(err.Error(), "try again later")) {
			return err
		}
		return nil
	})
	return after, err
}

func runSuite(t *testing.T, newWorld func(*testing.T) world) {
	for name, test := range map[string]func(*testing.T, world, *Forge){
		"it is opened once, merged once, and found without its branch": testMergedPullRequest,
		"protection and other people's commits stop a merge":           testRefusedMerges,
		"a conflict stays open until it is closed":                     testClosedPullRequest,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			test(t, w, connect(t, w.config()))
		})
	}
}

func testMergedPullRequest(t *testing.T, w world, f *Forge) {
	w.openFromFork()
	must(t, f.Check(t.Context(), base, true))
	if pull, found, err := f.Find(t.Context(), head, base); found || err != nil {
		t.Fatalf("found %+v, %v", pull, err)
	}
	pull := open(t, f)
	if want := (PullRequest{Number: 2, URL: pull.URL, State: Open, HeadCommit: w.tip(head)}); pull != want || open(t, f) != want || !strings.HasSuffix(pull.URL, "/2") {
		t.Fatalf("got %+v, want twice %+v", pull, want)
	}
	w.allowOnlySquash()
	for range 2 {
		if merged, err := mergeOnceChecked(t, f, pull); err != nil || merged.State != Merged || merged.MergeCommit != w.tip(base) {
			t.Fatalf("got %+v, %v, want it merged as %s", merged, err, w.tip(base))
		}
	}
	w.deleteHead()
	if found := open(t, f); found.State != Merged || found.HeadCommit != pull.HeadCommit || w.countPulls() != 2 {
		t.Errorf("got %+v among %d", found, w.countPulls())
	}
	if err := f.Close(t.Context(), pull.Number, "wrong"); !errors.Is(err, ErrMerged) {
		t.Errorf("closing: %v", err)
	}
}

func testRefusedMerges(t *testing.T, w world, f *Forge) {
	pull, before := open(t, f), w.tip(base)
	w.push(head)
	giteatest.Eventually(t, func() error { // as if the push came between our read and our merge
		if err := f.dialect.merge(t.Context(), pullStatus{PullRequest: pull}); !hasStatus(err, 409) {
			return errors.Join(errors.New("want 409"), err)
		}
		return nil
	})
	_, err := mergeOnceChecked(t, f, pull)
	wantError(t, err, actions.ErrorClassPermanent, "its branch has changed")

	w.requireApproval()
	_, err = mergeOnceChecked(t, f, open(t, f))
	wantError(t, err, actions.ErrorClassSafeToRetry, "approvals")
	if !errors.Is(err, ErrNotMergeable) || w.tip(base) != before {
		t.Errorf("got %v, and the base went from %s to %s", err, before, w.tip(base))
	}
	must(t, f.Check(t.Context(), base, false))
	wantError(t, f.Check(t.Context(), base, true), actions.ErrorClassPermanent, "is protected")
	testRefusedChecks(t, w, f)
}

func testRefusedChecks(t *testing.T, w world, f *Forge) {
	wantError(t, f.Check(t.Context(), "missing", false), actions.ErrorClassPermanent, `the branch "missing"`)
	for token, want := range map[string]string{w.readOnlyToken(): "the token needs", "expired-secret": "replace the token"} {
		cfg := w.config()
		cfg.Token = outbound.NewSecret(token)
		err := connect(t, cfg).Check(t.Context(), base, false)
		if wantError(t, err, actions.ErrorClassPermanent, want); strings.Contains(err.Error(), token) {
			t.Errorf("the token is in %q", err)
		}
	}
	cfg := w.config()
	cfg.RepositoryURL += "-missing"
	_, _, err := connect(t, cfg).Find(t.Context(), head, base)
	wantError(t, err, actions.ErrorClassPermanent, "check the names")
	w.archive()
	wantError(t, f.Check(t.Context(), base, false), actions.ErrorClassPermanent, "is archived")
}

func testClosedPullRequest(t *testing.T, w world, f *Forge) {
	w.push(base)
	pull, err := f.Merge(t.Context(), open(t, f))
	wantError(t, err, actions.ErrorClassSafeToRetry, "conflict")
	if pull.HasConflict != (w.config().Kind != "gitea") {
		t.Errorf("got %+v", pull)
	}
	for range 2 {
		must(t, f.Close(t.Context(), pull.Number, "The rollback was wrong."))
	}
	_, err = f.Merge(t.Context(), pull)
	wantError(t, err, actions.ErrorClassPermanent, "was closed")
	if again := open(t, f); again.State != Closed || w.countPulls() != 1 || w.countComments(pull.Number) != 1 {
		t.Errorf("got %+v among %d, with %d comments", again, w.countPulls(), w.countComments(pull.Number))
	}
}
