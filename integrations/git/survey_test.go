package git

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/internal/testkit/gittest"
	"github.com/bakewatch/bakewatch/rules"
)

// oneTag is a repository in which one line sets web, ledger and a CronJob.
type oneTag struct {
	*gittest.Repository
	web, ledger *rollback
	ledgerPower rules.Power
}

func manifest(kind, metadata string) string {
	return fmt.Sprintf("---\nkind: %s\nmetadata: {name: %s}\nspec: {containers: [{name: a, image: shop}]}\n", kind, metadata)
}

func newOneTag(t *testing.T, write writeMode) *oneTag {
	t.Helper()
	g := &oneTag{ledgerPower: rules.PowerAuto, Repository: gittest.New(t, map[string]string{
		"kustomization.yaml": "resources: [a.yaml, b.yaml]\nimages: [{name: shop, newTag: 2.4.0}]\n",
		"a.yaml":             manifest("Deployment", "web") + manifest("CronJob", "nightly"),
		"b.yaml":             manifest("StatefulSet", "ledger"),
	})}
	f, with := &factory{options: newTestOptions(t, g.URL, g.Token)}, map[string]any{"write": write}
	g.web = &rollback{newServiceExecutor(t, f, "web", with), proposal.Request{Key: testKey}, t}
	g.ledger = &rollback{newServiceExecutor(t, f, "ledger", with), proposal.Request{Key: "other"}, t}
	ledger := newNeighbor(g.ledger.executor, nil)
	ledger.ConsentTo = func(rules.LaneID, string) proposal.Consent {
		return proposal.Consent{Power: g.ledgerPower, Why: "strict"}
	}
	f.UseNeighbors(func(string) []proposal.Neighbor { return []proposal.Neighbor{newNeighbor(g.web.executor, nil), ledger} })
	return g
}

func (r *rollback) survey() release.Reach {
	r.t.Helper()
	reach, err := r.SurveyRelease(r.t.Context())
	if err != nil {
		r.t.Fatal(err)
	}
	return reach
}

func TestOneCommitTakesAllPartsBack(t *testing.T) {
	t.Parallel()
	g := newOneTag(t, writePush)
	g.ledgerPower = rules.PowerVeto
	reach := g.web.survey()
	want := release.Workload{Kind: "StatefulSet", Name: "ledger", Service: "ledger", Environment: "production", From: "2.4.0", To: "2.3.9"}
	if reach.Coupling != release.Inseparable || len(reach.Others) != 1 || reach.Others[0] != want || len(reach.CronJobs) != 1 || g.ledger.survey().ID != reach.ID {
		t.Fatalf("got %+v", reach)
	}
	g.web.fail(actions.ErrorClassPermanent, "StatefulSet ledger (strict)") // nothing was decided about it

	g.Commit("Something else", map[string]string{"README": "a"})
	g.web.subject.Release = release.Order{Step: reach.Step}
	g.ledger.subject.Release = release.Order{Step: reach.Step, Follows: true}
	g.ledger.fail(actions.ErrorClassPermanent, "has not reverted ledger")
	g.web.step(proposal.Agreed, "also moves StatefulSet ledger and CronJob nightly")
	g.ledger.step(proposal.Agreed, "already")
}

func TestOnlyPeopleWhoKnewOfItMoveAnIrreversiblePart(t *testing.T) {
	t.Parallel()
	g := newOneTag(t, writePush)
	g.web.subject.Release = release.Order{Step: g.web.survey().Step, IsByPeople: true}
	g.Commit("Warn", map[string]string{"b.yaml": manifest("StatefulSet", `ledger, annotations: {bakewatch.dev/reversible: "false"}`)})
	g.web.fail(actions.ErrorClassPermanent, "StatefulSet ledger (not reversible)")
	g.web.subject.Release.Step = g.web.survey().Step
	g.web.step(proposal.Agreed, "has pushed")
}

func TestPartsShareAPullRequestThatIsCheckedAgainBeforeItsMerge(t *testing.T) {
	t.Parallel()
	g, opened := newOneTag(t, writeMerge), make(chan []byte, 2)
	const pulls = " /api/v3/repos/acme/deploy/pulls"
	answer := func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"number": 1, "html_url": "https://example.com/pull/1", "state": "open", "head": {"sha": "abc"}}`)
	}
	mux := http.NewServeMux()
	mux.Handle("/acme/", g.Handler)
	mux.HandleFunc("GET"+pulls, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "[]") })
	mux.HandleFunc("GET"+pulls+"/1", answer)
	mux.HandleFunc("POST"+pulls, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		opened <- body
		answer(w, r)
	})
	g.Handler, g.web.Forge = mux, "github"

	g.ledgerPower, g.web.IsSecondStep = rules.PowerAsk, true
	g.web.step(proposal.Open, "because it also moves StatefulSet ledger (strict)")
	g.ledger.with.Write = writePullRequest
	g.ledger.step(proposal.Open, "The pull request of its release")
	if body := string(<-opened); !strings.Contains(body, "CronJob nightly") || len(opened) > 0 {
		t.Errorf("got %s, and %d more", body, len(opened))
	}

	g.web.Last.Commit, g.web.Last.Merges, g.web.Last.Text = "abc", true, "" // as if ledger's plan had allowed it then
	g.web.step(proposal.Open, "because it also moves StatefulSet ledger (strict)")
}
