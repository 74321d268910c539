package guard

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/rules"
)

// Sizes.
const (
	// likeCohort is how many times larger a cohort may be, and still show which requests the other has taken from it.
	likeCohort = 10
	// bulkShare of the requests are no tail, but a kind of request.
	bulkShare = 0.1
	// zoneShare of the running instances can go down with one of two zones.
	zoneShare = 0.5
	// fewInstances is the share that a few broken hosts can have.
	fewInstances = 0.25
)

// FeltDelay is the least that a person or a caller notices.
const FeltDelay = 20 * time.Millisecond

// Harm.
const (
	// feltMeanDelay means that many requests have that. A small shift of all requests moves some into a much higher bucket too.
	feltMeanDelay = 10 * time.Millisecond
	// A tail below thinTail of the requests grows up to hostTailGrowth times on a host that is a little slower.
	thinTail, hostTailGrowth = 0.003, 4
	// plainDelay is harm however few requests have it.
	plainDelay = 100 * time.Millisecond
	// GraveShare of the requests beyond the usual ones always pages, and must not wait long for a start.
	GraveShare = course.GraveShare
	// LikeHarm times its size is as far as steady trouble drifts.
	LikeHarm = 1.5
	// NegligibleShare of the requests rolls nothing back by itself, unless a control confirms it.
	NegligibleShare = 0.001
	// clearRise of the requests is more than they drift in a few minutes, and clearDeviations more than chance gives.
	clearRise, clearDeviations = 1.04, 3
	// extraShare of the failures must be additional requests. The rest allows for noise in the users' own.
	extraShare = 0.6
	// outgrownDeviations can be few, because extraShare leaves room too.
	outgrownDeviations = 1.5
	// surge is how many times the usual load is far beyond it. Services are sized for less than twice.
	surge = 1.7
	// moreGoodAnswers tells new demand from the retries of failed requests.
	moreGoodAnswers = 1.2
	// mostTries is more than clients make for one request.
	mostTries = 5
)

// Time, in Release.Minute.
const (
	// graveWaitMinutes is the longest wait for a start that users pay for.
	graveWaitMinutes = 5
	// cleanMinutes without trouble make a version an unlikely cause: most faults show with the first requests.
	cleanMinutes = 5
	// likeOnsetMinutes allow for scrapes, timeouts and caches between a cause and its effect.
	likeOnsetMinutes = 2
	// An outage may be back if it ended within freshOutageMinutes before the deployment, and returnMinutes before the trouble.
	freshOutageMinutes, returnMinutes = 9, 20
	// firstSignMinutes are more than one bad scrape.
	firstSignMinutes = 0.5
	// returnsOfPattern make three episodes. Two can be a failover and its way back.
	returnsOfPattern = 2
	// slightPart of some trouble is next to none of it.
	slightPart = 0.1
	// fadingPart of itself is the most that fading trouble keeps over about two minutes.
	fadingPart = 0.85
)

// The waits of a test.
const (
	// lastingSeconds are those of rules.TimeToLast. The bad steps of several bursts add up.
	lastingSeconds = float64(rules.TimeToLast / time.Second)
	// TotalFailureSeconds outlast a restart.
	TotalFailureSeconds = 60
	// SlowBlocks outlast a slow job. A clear slowdown may have had maxColdBlocks of them in its warm-up.
	SlowBlocks, maxColdBlocks = 5, 3
	// MinHarmEvents beyond the usual bad requests are more than one client's burst.
	MinHarmEvents = 50
	// A version that fails half of few requests seldom stays below crippledShare. minCrippledEvents are more than one client's retries.
	crippledShare, minCrippledEvents = 1.0 / 3, 20
)

// The holds of a symptom.
const (
	// patiencesToCreate make nine minutes by default, which is just within Kubernetes' own deadline for a rollout.
	patiencesToCreate = 4
	// DrainMinutes outlast a restart, and the draining of an instance.
	DrainMinutes = 5
	// dipMinutes outlast most dips of real demand.
	dipMinutes = 8
	// Slow growth counts from lateInBake, which leaves time to ask before a pass, if its instance has run for mostOfBake.
	lateInBake, mostOfBake = 0.9, 0.75
	// SlowBlocksToClaim must follow the warm-up.
	SlowBlocksToClaim = 2
	// CrashLoopEnd is how long a crash loop must have stopped. Kubernetes waits up to 5m between restarts.
	CrashLoopEnd = 6 * time.Minute
)
