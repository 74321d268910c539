package repotest

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// With today's defaults, the first of these versions would pass, and the second would be rolled back without a vote.
// The test switches a guard off, so it may not run beside others.
func TestReleasedQuestionsNeitherEndNorRollBack(t *testing.T) {
	for service, errorShare := range map[string]float64{"belowmax": 0.06, "unlisted": 0.2} {
		t.Run(service, func(t *testing.T) {
			if view := continueReleasedWatch(t, service, errorShare); view.Phase != watcher.PhaseAwaitingVotes {
				t.Errorf("it is %s: %+v", view.Phase, view.Evaluations)
			}
		})
	}
	t.Run("without the guard", func(t *testing.T) {
		guard.Intercept(func(n guard.Name) bool { return n != guard.FormerLimit }, func() {
			if view := continueReleasedWatch(t, "unlisted", 0.2); view.Phase == watcher.PhaseAwaitingVotes {
				t.Errorf("the guard isn't needed: %+v", view.Evaluations)
			}
		})
	})
}

// continueReleasedWatch judges the open watch in the store of 0.6.0 again, when its bake and all waits are over.
func continueReleasedWatch(t *testing.T, service string, errorShare float64) (view watcher.WatchView) {
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: unpackReleasedStore(t, "46f58c76")})
	testkit.StopOn(t, err)
	t.Cleanup(func() { testkit.StopOn(t, conn.Close(context.Background())) })
	journal, err := conn.Journal(t.Context())
	testkit.StopOn(t, err)
	lane := rules.LaneID{Environment: "prod-" + service, Service: service}
	entries, err := journal.ReadEntriesToRebuildLane(t.Context(), lane)
	testkit.StopOn(t, err)
	watch := watcher.RebuildLane(lane, entries).OpenWatch

	resumedAt := watch.Deployment.OccurredAt.Add(15 * time.Minute)
	age := time.Since(resumedAt)
	owner, err := loop.NewOwner(loop.Config{
		Journal: oneLaneJournal{journal, lane}, Sampler: sampleRelease(t, watch.Deployment, errorShare), RollbackRunner: simulation.PretendRollbackRunner{},
		BuildRules:         cli.NewComponentCatalog().BuildRules,
		Now:                func() time.Time { return time.Now().Add(-age).UTC() },
		PlanForDeployment:  func(rules.Deployment) *rules.Plan { return nil },
		PlansInEnvironment: func(string) []rules.Plan { return nil },
	})
	testkit.StopOn(t, err)
	testkit.StopOn(t, owner.LoadJournal(t.Context()))
	runUntilTestEnds(t, func(ctx context.Context) error { return owner.Run(ctx, time.Second) })
	testkit.ExpectWithin(t, testkit.Patience, "the breach is found again, or the question ends", func() bool {
		view, err = owner.ShowWatch(t.Context(), watcher.WatchRef{NumberEventIDOrService: watch.Deployment.EventID})
		isFound := slices.ContainsFunc(view.Evaluations, func(e rules.Evaluation) bool {
			return e.Verdict == rules.VerdictBreached && e.EvaluatedInstant.After(resumedAt)
		})
		return err == nil && (isFound || view.Phase != watcher.PhaseAwaitingVotes)
	})
	return view
}

// sampleRelease has an hour of the healthy 1.0.0, and an hour of the deployment's version after it.
func sampleRelease(t *testing.T, d rules.Deployment, errorShare float64) rules.Sampler {
	const scrape, perScrape = 5 * time.Second, 1000
	archive, store, err := embedded.NewEmptyArchive()
	testkit.StopOn(t, err)
	t.Cleanup(func() { _ = archive.Close() })
	appender := store.Appender(t.Context())
	serve := func(version string, from time.Time, errorShare float64) {
		for code, share := range map[string]float64{"200": 1 - errorShare, "500": errorShare} {
			series := labels.FromStrings("__name__", "http_requests_total", "svc", d.Service, "version", version, "code", code)
			for i := range int(time.Hour / scrape) {
				_, err := appender.Append(0, series, from.Add(time.Duration(i)*scrape).UnixMilli(), float64(i*perScrape)*share)
				testkit.StopOn(t, err)
			}
		}
	}
	serve("1.0.0", d.OccurredAt.Add(-time.Hour), 0.002)
	serve(d.Version, d.OccurredAt, errorShare)
	testkit.StopOn(t, appender.Commit())
	sampler, err := archive.NewSampler("main")
	testkit.StopOn(t, err)
	return sampler
}
