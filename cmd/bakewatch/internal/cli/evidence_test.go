package cli

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestEvidenceCountsOnlyForTheCommitItNames(t *testing.T) {
	o := evidenceOptions{kind: "functional", hasPassed: true}
	o.Deployment = rules.Deployment{Service: "shop", Environment: "production", Version: "2", Commit: "4f2a9c1"}
	report, err := o.buildRequest(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for commit, want := range map[string]int{"": 1, "4f2a9c1": 1, "4f2a9c1e07b3d5a8c6e9f1b2d4a7c0e3f5b8d1a6": 1, "9be03d7": 0} {
		ask := o.Deployment
		ask.Commit = commit
		for order, requests := range map[string][]rules.Deployment{"first": {report, ask}, "between two requests": {ask, report, ask}} {
			var c watcher.Candidate
			for _, d := range requests {
				c = c.WithPreparation(watcher.Preparation{Deployment: d}, rules.Plan{}, time.Time{})
			}
			if len(c.TestResults) != want {
				t.Errorf("reported %s: commit %q has %d results, want %d", order, commit, len(c.TestResults), want)
			}
		}
	}
}
