package rollouts

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

func TestARestartNeitherRepeatsNorMissesAStep(t *testing.T) {
	withFakeCluster(t, func(c *fakeCluster) {
		c.stop()
		deployedAt := time.Now()
		c.put("web", "2", unavailable)
		c.expect()
		c.start(c.t)
		if at := c.expect("started 1>2")[0].OccurredAt; !at.Equal(deployedAt) {
			c.t.Errorf("started at %s, want %s", at, deployedAt)
		}
		c.stop()
		c.put("web", "2")
		c.start(c.t)
		c.expect("finished 1>2")
		c.stop()
		c.client.Tracker().Delete(workload.Deployment.Resource, "web", "shop")
		c.start(c.t)
		c.expect("Deployment web/shop was deleted.")
	})
}

func TestScalingAndRestartingAreNoRollouts(t *testing.T) {
	withFakeCluster(t, func(c *fakeCluster) {
		for _, change := range []fieldChange{scaledToZero, {"spec replicas", int64(9)}, {"spec template metadata annotations kubectl.kubernetes.io/restartedAt", "now"}} {
			c.put("web", "1", change)
			c.expect()
		}
	})
}

func TestATemplateThatReachesNoPodWaits(t *testing.T) {
	for _, obstacle := range []fieldChange{paused, scaledToZero} {
		withFakeCluster(t, func(c *fakeCluster) {
			c.put("web", "2", unavailable, obstacle)
			c.expect()
			c.put("web", "2")
			c.expect("started 1>2", "finished 1>2")
		})
	}
}

func TestAFailureCountsOnlyForItsOwnRollout(t *testing.T) {
	withFakeCluster(t, func(c *fakeCluster) {
		c.put("web", "2", unavailable, pastDeadline)
		c.expect("started 1>2", "ProgressDeadlineExceeded")
		c.put("web", "3", unavailable, pastDeadline)
		c.expect("started 1>3")
	})
}

func TestAnEventWaitsUntilItCanBeStored(t *testing.T) {
	withFakeCluster(t, func(c *fakeCluster) {
		c.withLock(func() { c.isFull = true })
		c.put("web", "2")
		c.expect()
		c.withLock(func() { c.isFull = false })
		c.expect("started 1>2", "finished 1>2")
	})
}

func TestNamesakesInOneEnvironmentAreAProblemInsteadOfRollouts(t *testing.T) {
	withFakeCluster(t, func(c *fakeCluster) {
		c.put("ana", "7")
		if c.expect(); c.problemCount != 1 {
			c.t.Errorf("got %d problems, want 1", c.problemCount)
		}
		c.put("ana", "7", fieldChange{"metadata labels environment", "lab"})
		if e := c.expect("started >7", "finished >7")[0]; e.Environment != "lab" || c.problemCount != 0 {
			c.t.Errorf("got %s and %d problems, want lab and none", e.Environment, c.problemCount)
		}
	})
}

func TestAWorkloadThatIsOutOfSightIsNotDeleted(t *testing.T) {
	withFakeCluster(t, func(c *fakeCluster) {
		c.put("web", "2", unavailable)
		c.expect("started 1>2")
		c.stop()
		c.config.Source.Namespaces = []string{"other"}
		c.start(c.t)
		c.expect()
	})
}

func TestAPlanThatNamesItsWorkloadGetsNoOther(t *testing.T) {
	config := newFakeDaemon(nil).config
	config.Plans = []Plan{
		{Plan: &rules.Plan{Service: "shop"}, Workload: workload.ID{Kind: "Deployment", Namespace: "web", Name: "shop"}},
		{Plan: &rules.Plan{Service: "store", CoveredEnvironments: []string{"eu"}}, Workload: workload.ID{Kind: "Deployment", Namespace: "paris", Name: "shop"}},
	}
	for namespace, want := range map[string]string{"web": "production/shop", "paris": "eu/store", "ana": "/", "web-staging": "/"} {
		if got := config.matchLane(newDeployment(namespace, "1")).lane.String(); got != want {
			t.Errorf("%s: got the lane %s, want %s", namespace, got, want)
		}
	}
}

// A deployment without a person needs one more vote.
func TestOnlyTheAnnotationNamesAPerson(t *testing.T) {
	for _, c := range []struct {
		annotation, manager string
		people              int
	}{{"ana", "helm", 1}, {"", "ana", 0}, {"a\x1b[2J", "helm", 0}, {"ana", workload.FieldManager, 0}} {
		if got := (rules.Deployment{DeployedBy: nameDeployer(c.annotation, c.manager)}).AuthorsAndDeployer(nil); len(got) != c.people {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestOddDeployerIsCleanedOrDropped(t *testing.T) {
	for annotation, want := range map[string]string{"": ":", "ana\n": "ana:", "\x1b[1mana\u202e": "ana:cleaned", "ana\nbob": ":dropped"} {
		if name, repairs := repairDeployer(annotation); name+":"+string(repairs["by"]) != want {
			t.Errorf("%q: %q, %v", annotation, name, repairs)
		}
	}
}
