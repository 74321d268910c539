package guard

import (
	"slices"
)

// guards is the one list of all that excuses, delays or limits a claim. Its order doesn't matter.
// How fast a test gains evidence is no guard: see minSecondsToBreach in package eprocess.
var guards = []Guard{
	// Allowances: what doesn't count against a version. Rules ask for them while they count, before there is a claim.
	{Name: ColdStart, Proof: "life/slow-fix: the bad version's errors go on while its fix rolls out"},
	{Name: ColdInstances, Proof: "proofs/errors: a later instance starts cold"},
	{Name: TimeOfDay, Proof: "proofs/errors: a job runs at this time every day"},
	{Name: RaisedLevel, Proof: "life/across-releases: as bad as the last hour"},
	{Name: MixOfRoutes, Proof: "life/route-latency: the slow route is called more"},
	{Name: UnevenRequests, Proof: "release 911223"},
	{Name: ControlInTrouble, Proof: "release 101038"},
	{Name: Retrial, Proof: "life/ended-trouble: an outage across the end of the bake"},
	{Name: EarlyCrashes, Proof: "life/instances: crashes at the start that have stopped pass"},
	{Name: SeveralProcesses, Proof: "proofs/limit: three processes answer at one address, and had errors only at their start"},
	{Name: LostInstance, Proof: "proofs/instances-and-work: two instances are down briefly, one after the other"},
	{Name: UsualExit, Proof: "cluster/only-pods: a worker exits after some jobs, as it always has"},
	{Name: UsualAlert, Proof: "life/alerts: it flaps all week"},
	{Name: BadStandby, Proof: "proofs/unlabelled: the bad version's instances keep crashing beside those of its fix"},
	{Name: UnknownDemand, Proof: "proofs/symptoms: demand halves for a service with an hour of history"},
	{Name: IdleService, Proof: "life/habits: a service that scales to zero passes on what it served"},
	{Name: RuleWithoutData, Proof: "life/across-releases: as bad as the last hour"},

	// Holds: has a symptom lasted? See hold.go.
	{Name: "brief symptom", hold: briefSymptom, Proof: "proofs/symptoms: no one calls for a minute"},
	{Name: "time to start", hold: timeToStart, Proof: "life/instances: a start of 90s passes"},
	{Name: "usual length", hold: usualLength, Proof: "proofs/symptoms: requests come in batches, as they always have"},
	{Name: "added instance", hold: addedInstance, Proof: "life/instances: instances that the autoscaler adds may start slowly"},
	{Name: "pod being created", hold: podBeingCreated, Proof: "cluster/no-old-pod: one node needs six minutes for the image"},
	{Name: "old pods serve", hold: oldPodsServe, Proof: "cluster/only-pods: a pod crashes once, and then needs four minutes beside the old one"},
	{Name: "partial loss", hold: partialLoss, Proof: "proofs/symptoms: the caller of a route is away for four minutes"},
	{Name: "small route", hold: smallRoute, Proof: "proofs/symptoms: the caller of a small route is away for eight minutes"},
	{Name: "dip in demand", hold: dipInDemand, Proof: "proofs/symptoms: demand halves for seven minutes"},
	{Name: "next restart", hold: nextRestart, Proof: "life/waits: a version does not pass between its first two crashes"},
	{Name: "may level off", hold: mayLevelOff, Proof: "life/harm-to-come: a cache that gets full passes"},
	{Name: "barely warm", hold: barelyWarm, Proof: "proofs/durations: a slow start ends a minute after the warm-up"},

	// Waits: has a test seen enough? See wait.go.
	{Name: "usual blip", wait: usualBlip, Proof: "life/guards-of-time: a burst like those of the last hours pages no one"},
	{Name: "in the warm-up", wait: inWarmUp, Proof: "life/guards-of-time: a first cold start fails too much to count as fading"},
	{Name: "too brief", wait: tooBrief, Proof: "proofs/short-warm-up: errors end after two minutes"},
	{Name: "brief slowdown", wait: briefSlowdown, Proof: "proofs/durations: a canary is slow for four minutes"},
	{Name: "small harm", wait: smallHarm, Proof: "life/quiet: a bad start of four minutes stays"},
	{Name: "like yesterday", wait: likeYesterday, Proof: "proofs/errors: yesterday's job runs again"},

	// Doubts: is the evidence sound? See doubt.go.
	{Name: NoPast, Proof: "release 100599"},
	{Name: NoControl, Proof: "life/gauges: it asks once the old version is gone"},
	{Name: UnsoundData, Proof: "proofs/errors: a counter falls without a restart"},
	{Name: UnknownVersion, Proof: "life/proxy: two unhealthy backends are asked about"},
	{Name: UnknownMix, Proof: "proofs/durations: a slow route is called more, and the histogram has no routes"},
	{Name: NoProof, Proof: "proofs/only-limit: a quiet service stays above it"},
	{Name: WeakSign, Proof: "life/alerts: a new alert asks, and silence keeps"},
	{Name: FormerLimit, Proof: "a released store"},
	{Name: AfterBake, Proof: "aftermath 10"},
	{Name: AwaitedControl, Proof: "control/unasked: one that can't answer holds the rollback for two minutes"},

	// Limits: do users suffer?
	{Name: "unfelt", limit: unfelt, topic: aboutUnfelt, Proof: "release 100315"},
	{Name: "within the margin", limit: withinMargin, topic: aboutMargin, Proof: "proofs/margin: requests take half as long again"},
	{Name: "within the limit", limit: withinMax, topic: aboutWithinMax, Proof: "proofs/deciding: errors rise below the limit"},
	{Name: "near the limit", limit: nearMax, topic: aboutNearMax, Proof: "proofs/deciding: a worse version is above the limit for a moment"},
	{Name: "estimate", limit: estimatedMax, topic: aboutNearMax, Proof: "proofs/between-buckets: the estimate was as high before"},
	{Name: "mild slowdown", limit: mildSlowdown, topic: aboutMild, Proof: "proofs/mild: all requests take a sixth longer"},
	{Name: "only retries", limit: onlyRetries, topic: aboutRetries, Proof: "proofs/celery: retries replace failures"},
	{Name: mayBeScanner, limit: extraRequests, topic: aboutOddRequests, Proof: "life/guards-of-place: a scanner adds failures for an hour"},
	{Name: "only probes", limit: onlyProbes, topic: aboutOddRequests, Proof: "release 100021"},
	{Name: "one tenant", limit: oneTenant, topic: aboutOddRequests, Proof: "proofs/tenants: a small tenant fails all its requests"},
	{Name: "occasional restart", limit: occasionalRestart, topic: aboutRestart, Proof: "life/waits: two rolling restarts pass with a remark"},
	{Name: "only scrapes", limit: onlyScrapes, topic: aboutNoLoss, Proof: "situation the metrics port moved, behind a proxy"},
	{Name: "only sidecars", limit: onlySidecars, topic: aboutNoLoss, Proof: "situation a sidecar crashes"},
	{Name: "only checks", limit: onlyChecks, topic: aboutNoLoss, Proof: "life/health-checks: failing them pages, and their recovery is told"},
	{Name: "one pod", limit: onePod, topic: aboutNoLoss, Proof: "cluster/only-pods: one of two pods turns unready"},
	{Name: "only missing", limit: onlyMissing, topic: aboutNoLoss, Proof: "release 100295"},
	{Name: "no errors", limit: noErrors, topic: aboutNoLoss, Proof: "release 100077"},
	{Name: "fewer requests", limit: fewerRequests, topic: aboutNoLoss, Proof: "proofs/errors: a cache takes the easy requests"},
	{Name: "alert stopped", limit: alertStopped, topic: aboutNoLoss, Proof: "life/stopped-alert: an alert that stops during the countdown rolls nothing back"},

	// Limits: is something else to blame?
	{Name: "began before", limit: beganBefore, topic: aboutBefore, Proof: "release 100851"},
	{Name: alreadyExceeded, limit: exceededBefore, topic: aboutBefore, Proof: "proofs/only-limit: a fix halves the errors"},
	{Name: "old instances", limit: oldInstances, topic: aboutOldInstances, Proof: "release 100169"},
	{Name: "control suffers", limit: controlSuffers, topic: aboutControl, Proof: "control/stories: an outage stays"},
	{Name: "cohorts differ", limit: cohortsDiffer, topic: aboutOldInstances, Proof: "release 101377"},
	{Name: "few suffer", limit: fewSuffer, topic: aboutFewInstances, Proof: "release 100262"},
	{Name: "others started", limit: othersStarted, topic: aboutFewInstances, Proof: "cluster/only-pods: standbys never get ready beside their leader"},
	{Name: "hosts gone", limit: hostsGone, topic: aboutHosts, Proof: "life/gaps: backends that go down with their hosts are asked about"},
	{Name: "pods held up", limit: heldUp, topic: aboutHosts, Proof: "cluster/only-pods: a lack of room is told in chat, and holds the stage"},
	{Name: "dependency suffers", limit: dependencySuffers, topic: aboutDependency, Proof: "release 100000"},
	{Name: "deployed at onset", limit: deployedAtOnset, topic: aboutDependency, Proof: "proofs/caller: a dependency without metrics goes live at the same time"},
	{Name: "others suffer", limit: othersSuffer, topic: aboutOtherServices, Proof: "release 100003"},
	{Name: "shared alert", limit: sharedAlert, topic: aboutOtherServices, Proof: "life/alerts: it begins for another service too"},
	{Name: "load rose", limit: loadRose, topic: aboutLoad, Proof: "life/guards-of-place: a crawler slows everything down for an hour"},

	// Limits: what does the time tell?
	{Name: "ordinary", limit: ordinary, topic: aboutOrdinary, Proof: "proofs/errors: one of the usual long bursts begins with the release"},
	{Name: "tail drifted", limit: drifted, topic: aboutOrdinary, Proof: "proofs/durations: a slow afternoon gets a little slower"},
	{Name: "still starting", limit: stillStarting, topic: aboutStart, Proof: "release 100001"},
	{Name: "fading", limit: fading, topic: aboutFading, Proof: "life/guards-of-time: a first cold start fades"},
	{Name: "repeated start", limit: repeatedStart, topic: aboutFading, Proof: "proofs/errors: the next stage starts cold for longer than the canary did"},
	{Name: "brief refusals", limit: briefRefusals, topic: aboutBrief, Proof: "proofs/refusals: most requests are refused for two and a half minutes"},
	{Name: "began late", limit: beganLate, topic: aboutLate, Proof: "life/waits: and stay if they come back"},
	{Name: "ended", limit: ended, topic: aboutEnded, Proof: "release 100033"},
	{Name: "pods undecided", limit: podsUndecided, topic: aboutUndecided, Proof: "cluster/preset: instances that are down with their node only notify"},
	{Name: "may be evicted", limit: mayBeEvicted, topic: aboutUndecided, Proof: "life/instances: two instances that die are asked about, and rolled back if they stay listed"},
	{Name: "may be draining", limit: mayBeDraining, topic: aboutUndecided, Proof: "life/proxy: each backend that a slow rollout ends loses some requests"},
	{Name: "may be of bad version", limit: mayBeOfBadVersion, topic: aboutUndecided, Proof: "life/slow-fix: the bad version's errors go on while its fix rolls out"},
	{Name: "control may be cold", limit: controlMayBeCold, topic: aboutUndecided, Proof: "control/stories: an outage from the third minute stays"},
	{Name: "unproven", limit: unproven, topic: aboutUndecided, Proof: "proofs/durations: beside a harmless shift, a small route is slow for a minute"},
}

// Guard is one exception to "a worse version goes back". It has one of the four functions, or none if it is an allowance.
type Guard struct {
	Name Name
	// Proof is a watch that goes wrong without it: a test in the testdata of package plantest, or a drawn one.
	// To see "release 100169": go run ./cmd/benchmark -draw -seed 100169 -runs 1 -explain
	Proof string

	hold  func(Symptom) bool
	wait  func(Run) Wait
	limit func(*Case) *Limit // returns nil if it has nothing to say
	topic topic              // of its limit
}

// List returns all guards.
func List() []Guard { return slices.Clone(guards) }
