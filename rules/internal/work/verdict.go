package work

import (
	"fmt"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/losses"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const unit = string(quantity.UnitPerSecond)

// maxAwaitedPause is the longest ordinary pause whose end a pass waits for.
const maxAwaitedPause = 15 * time.Minute

func (e *evidence) evaluate() guard.Finding {
	recent, window := e.sumRecent(), e.recent.Duration(e.Interval)
	result := guard.Found(rules.Evaluation{MaxPower: rules.PowerAuto, Unit: unit})
	if e.forecast.IsKnown && e.rollout.HasEndedBy(e.at) {
		result.Comparisons = []rules.ComparisonResult{{
			ControlKind: rules.ControlBeforeDeployment, Unit: unit, ControlTotalEvents: recent.expected, ControlLevelOrLimit: recent.expected / window.Seconds(),
		}}
	}
	result.Verdict, result.Sign, result.Reason = e.judge(recent)
	result.IsUsuallyIdle = e.isUsuallyIdle(recent)
	if e.isScraped {
		result.MeasuredValue, result.Window = new(recent.version/window.Seconds()), rules.Duration(window)
	}
	if e.isScraped && e.fullSteps > 0 {
		result.Figures = []rules.Figure{{Title: picture.RequestsTitle, Value: e.rateSinceStart(), Unit: unit, Comparisons: result.Comparisons, IsShownByDefault: true}}
	}
	if result.Verdict == rules.VerdictBreached && e.isScraped && e.losesItsShare(recent) {
		result.Reason += " Other versions serve only their own share, so its requests are lost."
	}
	return result
}

func (e *evidence) judge(recent requestSums) (rules.Verdict, rules.Sign, string) {
	rate, isUsuallyBusy := e.forecast.RateAt(e.age())
	isQuiet := e.ofService.Expected() >= losses.MinExpectedToDoubt && e.ofService.Duration > e.longestScrapeGap()
	mayRest := e.removesTraffic || !isUsuallyBusy && e.forecast.Pause > maxAwaitedPause && !e.isProven(e.ofService, e.forecast.Pause)
	_, isDue := e.dueShare()
	switch {
	case !e.hadSeries && !e.forecast.IsKnown:
		return rules.VerdictNoData, rules.SignNeverHadData, "There is no series of requests."
	case e.forecast.IsKnown && !mayRest && e.isProven(e.ofService, e.forecast.Pause):
		return rules.VerdictBreached, rules.SignWorkStopped, e.describeStop()
	case !isDue && e.served == 0:
		return rules.VerdictInconclusive, "", "The version is still starting."
	case e.isProven(e.ofVersion, 0):
		return rules.VerdictBreached, rules.SignNoUsers, e.describeNoUsers(recent)
	case !e.removesTraffic && e.steady.isLikeProbes(0.9*rate*e.Interval.Seconds()):
		return rules.VerdictBreached, rules.SignWorkStopped, fmt.Sprintf("Only health checks seem to be left: a constant %s requests a second. Usual: %s, and never constant.",
			quantity.FormatNumber(e.steady.lowest/e.Interval.Seconds()), quantity.FormatNumber(rate))
	case !e.forecast.IsKnown && !mayRest && e.isProven(e.ofService, 0):
		return rules.VerdictLowTraffic, "", e.describeStop() + " There is no history that tells whether the service rests at this time."
	case isQuiet && !mayRest:
		return rules.VerdictInconclusive, rules.SignDoubt, e.describeStop()
	case e.ofVersion.Expected() >= losses.MinExpectedToDoubt && e.ofVersion.Duration > e.longestScrapeGap():
		return rules.VerdictInconclusive, rules.SignDoubt, e.describeNoUsers(recent)
	case e.served == 0:
		return rules.VerdictLowTraffic, "", e.version + " has served no user yet."
	case isQuiet && e.removesTraffic:
		return rules.VerdictHealthy, rules.SignIdle, e.describeServed() + " Its event says that it removes traffic."
	case isQuiet, e.forecast.IsKnown && recent.service < losses.MinExpectedToDoubt && recent.expected < losses.MinExpectedToDoubt:
		return rules.VerdictHealthy, rules.SignIdle, e.describeServed() + " The service is idle now, as it often is."
	}
	return rules.VerdictHealthy, "", e.describeServed()
}

// longestScrapeGap is how long counters may stand still because they are scraped less often than evaluated.
func (e *evidence) longestScrapeGap() time.Duration {
	return max(e.Interval, min(e.forecast.Pause, picture.LongestScrape))
}

// isProven reports whether enough requests have been missing for long enough. The rule instances speaks after Patience
// if a version doesn't start, and people mustn't be asked seconds before that rollback.
func (e *evidence) isProven(s losses.Shortfall, usualPause time.Duration) bool {
	if s.Expected() < losses.MinExpectedToBreach {
		return false
	}
	return !guard.IsOnHold(guard.Symptom{
		Lasted: s.Duration, Patience: e.Patience, UsualLength: usualPause,
		Age: e.age(), TimeToStart: e.Patience + time.Nanosecond, // just after that rule has spoken
	})
}

// losesItsShare reports whether the service lacks just the requests that the stage sends to the version. A small
// share would hide in the usual ups and downs.
func (e *evidence) losesItsShare(recent requestSums) bool {
	share, isNamed := e.stageShare()
	lost := recent.expected - recent.service
	return e.forecast.IsKnown && isNamed && share >= 0.2 && share < 1 && e.ofVersion.Duration >= e.Patience &&
		lost >= 5*math.Sqrt(recent.expected) && math.Abs(lost/recent.expected-share) <= min(share, 1-share)/3
}

func (e *evidence) describeStop() string {
	s, symptom := e.ofService, "Requests have collapsed"
	if s.Served == 0 {
		symptom = "Requests have stopped"
	}
	return fmt.Sprintf("%s: %s in %s, where %s were expected.", symptom, formatCount(s.Served), rules.Duration(s.Duration), formatCount(s.Expected())) + e.describeMissingSeries()
}

func (e *evidence) describeNoUsers(recent requestSums) string {
	amount := "hardly any"
	if e.ofVersion.Served == 0 {
		amount = "no"
	}
	return fmt.Sprintf("%s gets %s requests from users. Other versions served %s of %s in the last %s.",
		e.version, amount, formatCount(recent.service-recent.version), formatCount(recent.service), rules.Duration(e.recent.Duration(e.Interval))) + e.describeMissingSeries()
}

func (e *evidence) describeMissingSeries() string {
	if e.isScraped {
		return ""
	}
	return " Prometheus has no series of its requests now."
}

func (e *evidence) describeServed() string {
	return "It has served " + quantity.FormatCountWithNoun(math.Round(e.served), "requests") + "."
}

func formatCount(requests float64) string { return quantity.FormatNumber(math.Round(requests)) }

func (e *evidence) isUsuallyIdle(recent requestSums) bool {
	if _, isConfirmed := e.forecast.RateAt(e.age()); isConfirmed {
		return recent.expected < losses.MinExpectedToDoubt
	}
	return e.forecast.Pause > maxAwaitedPause
}
