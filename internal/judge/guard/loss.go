package guard

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/phrase"
)

const (
	// loopUptime is "every few minutes". Two restarts make a loop only within shortUptime, because people may restart twice.
	loopUptime, shortUptime = 7 * time.Minute, 5 * time.Minute
	// Two restarts can be harmless from calmUptime on. That is two minutes, less the time between scrapes.
	calmUptime = 90 * time.Second
	// frequentRestarts of one instance are more than people have reasons for during one bake.
	frequentRestarts = 3
)

// Loss is what tells whether users lose anything by instances that fail, or by requests that are missing.
type Loss struct {
	// AreServing says that a proxy or Kubernetes sees the instances serve, although their scrapes fail.
	AreServing bool
	// AreSidecars says that all that fails runs beside what serves the users.
	AreSidecars bool
	// IsOnlyMissing says that requests are missing, and that no second witness shows harm.
	IsOnlyMissing bool
	// IsUnreached says that steady requests ended with the old processes, and that the new ones have never got one.
	IsUnreached bool
	// AreNoErrors says that the answers which replace the good ones are no errors of the server.
	AreNoErrors bool
	// AreRefusals says that such answers replace them, whether or not they count like errors.
	AreRefusals bool
	// AreOnlyChecks says that health checks fail, and that there are no other requests.
	AreOnlyChecks bool
	// IsOnePod says that a single one of several pods isn't ready, and doesn't crash.
	IsOnePod bool
	// IsOfUsers says that the service lacks more good answers than a prober's own requests can be.
	IsOfUsers bool
	// IsSeenByProbe says that a probe from outside fails.
	IsSeenByProbe bool
	// IsOfCallers says that the trouble is that of services which call this one.
	IsOfCallers bool
	// FinalFailures is the share of attempts that fail for good, for a claim about retries.
	FinalFailures, UsualFinalFailures float64
}

// Restarts is about a claim of Crashes.
type Restarts struct {
	// Most is how often one instance has died.
	Most int
	// Uptime is how long the last runs lasted, for the instance where that is shortest.
	Uptime time.Duration
	// AreAtSameAge says that all runs were equally long.
	AreAtSameAge bool
	// LoseNothing says that some instance always served, and that no more requests failed than usual.
	LoseNothing bool
	// FollowLeak says that growing memory has foretold one of them.
	FollowLeak bool
}

// AreLoop reports whether the restarts count as a crash loop. Short or equally long runs show that no person caused them.
// Frequent ones count anyway if they lose requests. Only two are forgiven if they lose none.
func (r Restarts) AreLoop() bool {
	if r.Most >= frequentRestarts {
		return r.Uptime <= loopUptime || r.AreAtSameAge || !r.LoseNothing
	}
	areHarmless := r.LoseNothing && r.Uptime >= calmUptime
	return r.Most > 1 && !areHarmless && (r.Uptime <= shortUptime || r.AreAtSameAge)
}

// occasionalRestart finds restarts that are no crash loop.
func occasionalRestart(c *Case) *Limit {
	r := c.Restarts
	switch {
	case c.Measure != picture.Crashes || r.Most == 0 || r.AreLoop() || r.FollowLeak:
		return nil
	case r.LoseNothing && r.Most < frequentRestarts:
		return limit(Remark, "That is no crash loop, and nothing shows that users lost a request.")
	}
	return limit(Ask, "That is no crash loop: they ran for %s. Someone may have restarted them.", phrase.Minutes(r.Uptime))
}

// onlyScrapes finds instances that are down only for Prometheus.
func onlyScrapes(c *Case) *Limit {
	if !c.Loss.AreServing {
		return nil
	}
	return limit(Ask, "A proxy or Kubernetes sees them serve, so only the scrapes may fail.")
}

// onlySidecars finds trouble beside the processes that serve users.
func onlySidecars(c *Case) *Limit {
	if !c.Loss.AreSidecars {
		return nil
	}
	return limit(Ask, "What fails isn't known to serve users or to be part of this release. They may be sidecars.")
}

// onlyMissing finds requests that may never have been sent.
func onlyMissing(c *Case) *Limit {
	doOthersKeepTheirs := c.Environment.Busy > 0 && len(c.selectNeighbors(c.lostRequestsWith)) == 0
	willBeAsked := !c.Environment.HasTies // the case is weighed again with the neighbors, and no limit can be lifted then
	if !c.Loss.IsOnlyMissing || c.Loss.IsUnreached && (doOthersKeepTheirs || willBeAsked) {
		return nil
	}
	return limit(Ask, "Requests can stay away for other reasons, and nothing else shows harm.")
}

// noErrors finds refusals and redirects, such as 429, which may be right for what the clients have sent.
func noErrors(c *Case) *Limit {
	if !c.Loss.AreNoErrors {
		return nil
	}
	return limit(Ask, "These answers are no errors of the server, so the clients may cause them.")
}

// onlyChecks finds failing health checks of a service that never has other requests, such as a worker.
func onlyChecks(c *Case) *Limit {
	if !c.Loss.AreOnlyChecks {
		return nil
	}
	return limit(Ask, "Health checks can fail for other reasons, and there are no other requests to judge.")
}

// onePod finds a pod that gets no users, because Kubernetes sends them to the others.
func onePod(c *Case) *Limit {
	if !c.Loss.IsOnePod {
		return nil
	}
	return limit(Notify, "One pod that doesn't crash is too little to judge by.")
}
