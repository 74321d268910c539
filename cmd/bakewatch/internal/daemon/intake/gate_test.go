package intake

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestGateAnswersOnlyFromTheCurrentAttempt(t *testing.T) {
	const watched = "2.1.0+config.aa"
	for name, c := range map[string]struct {
		attempt           rollouts.Attempt
		version, revision string
		isAnswered        bool
	}{
		"nothing is named":      {rollouts.Attempt{Version: watched}, "", "", true},
		"another spelling":      {rollouts.Attempt{Version: watched, Revision: "a"}, "v2.1.0", "a", true},
		"another revision":      {rollouts.Attempt{Version: watched, Revision: "a"}, "2.1.0", "b", false},
		"another name":          {rollouts.Attempt{Version: watched}, "2.1.0+config.bb", "", false},
		"another configuration": {rollouts.Attempt{Version: "2.1.0"}, "2.1.0", "", false},
		"an unannounced change": {rollouts.Attempt{IsPending: true}, "", "", false},
		"a retry":               {rollouts.Attempt{Version: watched, StartedAt: time.Unix(2, 0)}, "", "", false},
	} {
		for _, outcome := range []watcher.WatchOutcome{watcher.OutcomePassed, watcher.OutcomeRolledBack} {
			view := watcher.WatchView{WatchSeq: 1, Version: watched, Outcome: outcome, ClosedAt: time.Unix(1, 0)}
			got := adviseOnAttempt(view, c.attempt, watcher.PromotionAdviceRequest{Version: c.version, Revision: c.revision})
			if (got.Verdict != watcher.PromotionVerdictHold) != c.isAnswered {
				t.Errorf("%s, after %s: got %+v", name, outcome, got)
			}
		}
	}
}

func TestArgoNotificationsAreCompletedFromEarlierOnes(t *testing.T) {
	// A line has the step, revision, version and configuration, and then the event that follows.
	for name, lines := range map[string][]string{
		"a retry":         {"stage 2 2.0 a: stage r-2 2.0", "cancelled 2 2.0 a: cancelled r-2 2.0", "stage 2 2.0 a: stage r-2-retry-1 2.0", "finished 2 2.0 a: finished r-2-retry-1 2.0"},
		"back to stable":  {"finished 2 2.0 a: finished r-2 2.0", "started 3 3.0 b: started r-3 3.0", "started 4 2.0 a: finished r-4 2.0"},
		"back after that": {"finished 2 2.0 a: finished r-2 2.0", "finished 3 3.0 b: finished r-3 3.0", "started 4 2.0 a: started r-4 2.0"},
		"a variable":      {"finished 2 2.0 a: finished r-2 2.0", "started 3 2.0 b: started r-3 2.0+config.b"},
		"after upgrading": {"started 2 1.0 b: started r-2 1.0+config.b"},
	} {
		var r argoRecord
		for _, line := range lines {
			given, want, _ := strings.Cut(line, ": ")
			f := strings.Fields(given)
			d, n := rules.Deployment{Step: rules.DeploymentStep(f[0]), EventID: "r-" + f[1], Version: f[2]}, argoNotification{Configuration: f[3]}
			d, r = r.withLastWatch(watcher.WatchView{EventID: "r-1", Version: "1.0", Outcome: watcher.OutcomePassed}, d, n).complete(d, n)
			if got := fmt.Sprintf("%s %s %s", d.Step, d.EventID, d.Version); got != want {
				t.Errorf("%s: got %q for %q", name, got, line)
			}
		}
	}
}

func TestNotificationAboutAFollowedRolloutOnlyAddsItsGuards(t *testing.T) {
	var got []rules.Deployment
	for _, d := range []rules.Deployment{{Version: "2"}, {Version: "3", IsReversible: new(false)}, {Version: "2", IsReversible: new(false)}} {
		d.Step = rules.DeploymentStarted
		submitGuards(d, rollouts.Attempt{}, watcher.WatchView{Version: "2+config.a"}, func(d rules.Deployment) error { got = append(got, d); return nil })
	}
	if len(got) != 1 || got[0].Version != "2+config.a" || *got[0].IsReversible {
		t.Errorf("got %+v", got)
	}
}

func TestLostNotificationShowsInTheRollout(t *testing.T) {
	w := workload.Workload{Kind: workload.ArgoRollout, Unstructured: &unstructured.Unstructured{}}
	w.UnmarshalJSON([]byte(`{"kind": "Rollout", "status": {"observedGeneration": "4"},
		"metadata": {"uid": "r", "generation": 4, "annotations": {"rollout.argoproj.io/revision": "2"}}}`))
	for r, want := range map[*argoRecord]bool{{EventID: "r-2"}: false, {EventID: "r-1"}: true, {EventID: "r-2", IsAborted: true}: true} {
		if r.lagsBehind(w) != want {
			t.Errorf("%+v: want %v", r, want)
		}
	}
}

func TestRolledBackVersionKeepsItsVerdictOnlyByName(t *testing.T) {
	view := watcher.WatchView{WatchSeq: 1, Version: "2", RollbackTarget: "1", Outcome: watcher.OutcomeRolledBack, ClosedAt: time.Unix(1, 0)}
	for version, want := range map[string]watcher.PromotionVerdict{"2": "roll-back", "1": "hold", "": "hold"} {
		if got := adviseOnAttempt(view, rollouts.Attempt{Version: "1"}, watcher.PromotionAdviceRequest{Version: version}); got.Verdict != want {
			t.Errorf("%q: got %+v", version, got)
		}
	}
}

// Argo rejects a step without a count, and passes one that reaches it without a success limit. It retries errors every 10s.
func TestAnalysisTemplatesOutlastAnAbsence(t *testing.T) {
	for name, isStep := range map[string]bool{"analysistemplate": true, "analysistemplate-background": false} {
		var template struct {
			Spec struct {
				Metrics []struct {
					Count     int
					Holds     int `yaml:"inconclusiveLimit"`
					Successes int `yaml:"consecutiveSuccessLimit"`
					Errors    int `yaml:"consecutiveErrorLimit"`
				}
			}
		}
		text, _ := os.ReadFile("../../../../../configs/kubernetes/" + name + ".yaml")
		if err := yaml.Unmarshal(text, &template); err != nil || len(template.Spec.Metrics) != 1 {
			t.Fatal(name, err)
		}
		if m := template.Spec.Metrics[0]; (m.Count > 0) != isStep || (m.Successes == 1) != isStep || m.Holds < m.Count || m.Errors < 8640 {
			t.Errorf("%s: got %+v", name, m)
		}
	}
}

func TestWithoutTheClusterOnlyWhatIsNamedIsPromoted(t *testing.T) {
	type request = watcher.PromotionAdviceRequest
	passed := watcher.PromotionAdvice{Verdict: watcher.PromotionVerdictPromote, WatchOutcome: watcher.OutcomePassed}
	atStage := watcher.PromotionAdvice{Verdict: watcher.PromotionVerdictPromote, Stage: "25%"}
	for name, c := range map[string]struct {
		advice watcher.PromotionAdvice
		about  request
		stands bool
	}{
		"a rollback":              {watcher.PromotionAdvice{Verdict: watcher.PromotionVerdictRollBack}, request{}, true},
		"no verdict":              {watcher.PromotionAdvice{Verdict: watcher.PromotionVerdictHold}, request{Version: "2"}, false},
		"a passed revision":       {passed, request{Revision: "a"}, true},
		"whatever is rolling out": {passed, request{}, false},
		"a passed stage":          {atStage, request{Version: "2", Stage: "25%"}, true},
		"whatever stage it is":    {atStage, request{Revision: "a"}, false},
		"Flagger's next weight":   {atStage, request{Revision: "a", Stage: nextStage}, false},
	} {
		if standsWithoutCluster(c.advice, c.about) != c.stands {
			t.Errorf("%s: want %t", name, c.stands)
		}
	}
}
