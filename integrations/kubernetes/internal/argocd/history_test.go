package argocd

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func TestTheEntryThatIsFoundHasTheTemplate(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		random, at := rand.New(rand.NewPCG(seed, 0)), time.Unix(1e9, 0)
		var app Application
		var timeline undo.Timeline
		lastEntries := map[string]int{}
		for id := range 8 {
			at = at.Add(time.Duration(20+random.IntN(600)) * time.Second)
			template := workload.Template{"version": random.IntN(4)}
			if id == 0 || timeline.Last().Template.Hash() != template.Hash() {
				timeline = append(timeline, undo.Arrival{At: at.Add(time.Duration(random.IntN(7)) * time.Second), Template: template})
			}
			if isRecorded := random.IntN(4) > 0; isRecorded {
				app.Status.History = append(app.Status.History, Entry{ID: id, DeployStartedAt: at, DeployedAt: at.Add(5 * time.Second)})
				lastEntries[template.Hash()] = id
			}
		}
		for version := range 4 {
			hash := workload.Template{"version": version}.Hash()
			want, exists := lastEntries[hash]
			got, found := app.FindEntry(timeline, hash)
			if hash != timeline.Last().Template.Hash() && (found != exists || got.ID != want) {
				t.Fatalf("seed %d, version %d: got %d, %t; want %d, %t", seed, version, got.ID, found, want, exists)
			}
		}
	}
}

func TestOnlyAPersonPrunesOrChangesOtherKinds(t *testing.T) {
	t.Parallel()
	var plan Plan
	for _, r := range []Resource{{Kind: "ConfigMap"}, {Group: "batch", Kind: "CronJob"}, {Group: "apps", Kind: "Deployment"}, {Kind: "Secret"}, {Group: "example.com", Kind: "Deployment"}} {
		for _, r.Name = range []string{"configured", "created", "Pruned"} {
			plan.Add(Result{Resource: r, Status: r.Name, Message: "x " + r.Name + " (dry run)"}, "")
		}
	}
	var safe []string
	for _, r := range plan.Safe {
		safe = append(safe, r.String())
	}
	want := []string{"ConfigMap configured", "ConfigMap created", "CronJob configured", "CronJob created", "Deployment configured"}
	if !slices.Equal(safe, want) || len(plan.Risks) != 9 {
		t.Errorf("safe are %q, and the risks are %q", safe, plan.Risks)
	}
}

func FuzzParseStep(f *testing.F) {
	f.Add(Step{Namespace: "argocd", Name: "shop", EntryID: 3, TakesRest: true}.WithRisks(nil).String())
	f.Fuzz(func(t *testing.T, text string) {
		step, ok := ParseStep(text)
		if again, _ := ParseStep(step.String()); ok && again != step {
			t.Errorf("%+v is read as %+v", step, again)
		}
	})
}
