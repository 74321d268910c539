package git

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/contract"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/testkit/gittest"
)

func newReleasedRepository(t *testing.T) *gittest.Repository {
	t.Helper()
	g := gittest.New(t, values("2.3.9"))
	g.Commit("Release", values("2.4.0"))
	return g
}

// interceptPushes returns options whose pushes reach the handler.
func interceptPushes(t *testing.T, g *gittest.Repository, handle http.HandlerFunc) *options {
	t.Helper()
	mux := http.NewServeMux()
	mux.Handle("/", g.Handler)
	mux.Handle("POST /acme/deploy.git/git-receive-pack", handle)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return newTestOptions(t, server.URL+"/acme/deploy.git", g.Token)
}

func TestExecutorKeepsTheContract(t *testing.T) {
	t.Parallel()
	contract.RunExecutorSuite(t, contract.ExecutorSuite{
		Kind: NewExecutorKind(), RollbackOptions: map[string]any{"path": "$environment", "write": "push"}, Secrets: []string{newReleasedRepository(t).Token},
		StartFakeTool: func(t *testing.T, conduct contract.ToolBehavior) (tool contract.FakeTool, _ bool) {
			g := newReleasedRepository(t)
			pushes := g.Handler
			if conduct != contract.ToolSucceeds {
				fake := contract.StartFakeServer(t, conduct, func(*http.Request, []byte) contract.ReceivedCall { return contract.ReceivedCall{} }, nil)
				tool, pushes = fake.AsUnconfiguredFakeTool(conduct), fake.Config.Handler
			}
			tool.IntegrationOptions = interceptPushes(t, g, pushes.ServeHTTP)
			tool.LiveVersion = func() string { return strings.Split(g.Read("main", "production/values.yaml"), `"`)[1] }
			return tool, true
		},
	})
}

func TestPushRestoresTheBytesOnceAndNeverFights(t *testing.T) {
	t.Parallel()
	g := newReleasedRepository(t)
	r := newRollback(t, newTestOptions(t, g.URL, g.Token), writePush)
	if found, err := r.CheckProposal(t.Context(), nil); err != nil || !strings.Contains(found, "production/values.yaml:4 on main") {
		t.Errorf("the check found %q, %v", found, err)
	}
	r.step(proposal.Agreed, "has pushed")
	r.step(proposal.Agreed, "has pushed")
	r.stepAfterCrash(proposal.Agreed, g.Git("rev-parse", "--short=7", "main"))
	if diff := g.Git("diff", "main~2", "main"); diff != "" {
		t.Errorf("the rollback left a difference: %s", diff)
	}
	want := "revert: roll back checkout in production to 2.3.9\n\nWith 2.4.0: 4.1% of requests fail. \"@\u2060all\" closes \u2060# 1 (skip ci)\n\nEvidence: " + r.Link + "\n" + trailerPrefix + testKey
	if got := g.Git("log", "-1", "--format=%B"); got != want {
		t.Errorf("the message is %q", got)
	}
	automation := g.Commit("Update images", values("2.4.0"))
	r.step(proposal.Undone, "image automation")
	r.stepAfterCrash(proposal.Undone, "image automation")
	if g.Git("rev-parse", "main") != automation {
		t.Error("it wrote a second time")
	}
}

func TestRacingReleaseIsNotOverwritten(t *testing.T) {
	t.Parallel()
	g := newReleasedRepository(t)
	race := sync.OnceValue(func() string { return g.Commit("Fix", values("2.4.1")) })
	r := newRollback(t, interceptPushes(t, g, func(w http.ResponseWriter, r *http.Request) {
		race()
		g.Handler.ServeHTTP(w, r)
	}), writePush)
	r.fail(actions.ErrorClassSafeToRetry, "")
	r.fail(actions.ErrorClassPermanent, "2.4.1")
	r.IsSecondStep = true
	r.step(proposal.Withdrawn, "names 2.4.1 now")
	if g.Git("rev-parse", "main") != race() {
		t.Error("the fix is gone")
	}
}

func TestPushWhoseAnswerIsLostIsFoundAgain(t *testing.T) {
	t.Parallel()
	g := newReleasedRepository(t)
	r := newRollback(t, interceptPushes(t, g, func(w http.ResponseWriter, r *http.Request) {
		g.Handler.ServeHTTP(httptest.NewRecorder(), r)
		w.WriteHeader(http.StatusBadGateway)
	}), writePush)
	r.fail(actions.ErrorClassOutcomeUnknown, "502")
	r.step(proposal.Agreed, "has pushed")
}

func TestPlaceComesFromTheCluster(t *testing.T) {
	t.Parallel()
	g := newReleasedRepository(t)
	g.Git("branch", "live")
	r := newRollback(t, newTestOptions(t, g.URL, g.Token), writePush)
	r.with.Path, r.Sources = "", source{
		Repository: "ssh://git@127.0.0.1/acme/deploy", Branch: "live", Paths: []string{"production/values.yaml", "optional.yaml"}, Image: "example.com/checkout",
	}
	r.step(proposal.Agreed, "to live of")
	if g.Git("diff", "main~1", "live") != "" {
		t.Error("the branch isn't restored, or main has changed")
	}
}

func TestNothingIsPushed(t *testing.T) {
	t.Parallel()
	g := newReleasedRepository(t)
	before := g.Git("show-ref")
	for why, change := range map[string]func(*rollback){
		"rollbacks are disarmed":             func(r *rollback) { r.NeedsPeople = "rollbacks are disarmed" },
		"not in the executor's repositories": func(r *rollback) { r.Sources = source{Repository: g.URL + "-other"} },
		"Application staging reads": func(r *rollback) {
			r.Sources = source{Repository: g.URL, Paths: []string{"production"}, AlsoReadBy: map[string]string{"production": "Application staging"}}
		},
		"nowhere.yaml": func(r *rollback) { r.with.Path = "nowhere.yaml" },
		"token":        func(r *rollback) { r.TokenFile = newTestOptions(t, g.URL, "has-expired").TokenFile },
	} {
		r := newRollback(t, newTestOptions(t, g.URL, g.Token), writePush)
		change(r)
		r.fail(actions.ErrorClassPermanent, why)
	}
	r := newRollback(t, newTestOptions(t, g.URL, g.Token), writePush)
	r.Withdraw = "it was a false alarm"
	r.step(proposal.Withdrawn, r.Withdraw)
	if after := g.Git("show-ref"); after != before {
		t.Errorf("the repository has changed: %s", after)
	}
}

func TestVersionsAreSpeltAsInGit(t *testing.T) {
	for _, c := range [][4]string{
		{"v2.4.0", "2.4.0", "2.3.9", "v2.3.9"},
		{"2.4.0", "v2.4.0", "v2.3.9", "2.3.9"},
		{"2.4.0", "example.com/shop:2.4.0", "example.com/shop:2.3.9", "2.3.9"},
		{"9f8e7d6", "9f8e7d6c5b4a39281706f5e4d3c2b1a098765432", "a1b2c3d4e5f607181706f5e4d3c2b1a098765432", "a1b2c3d"},
		{"12.4.0", "2.4.0", "2.3.9", "2.3.9"},
	} {
		if _, to := spellLike(c[0], c[1], c[2]); to != c[3] {
			t.Errorf("%q: got %s", c, to)
		}
	}
}
