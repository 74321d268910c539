package replay

import (
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// The author of a plan takes these statements for granted. They are tested on random services and deployments, through
// the production rule, its baseline and the lane.

const (
	propertyTestRowDuration     = 5 * time.Second
	propertyTestBakeDuration    = 30 * time.Minute
	propertyTestHistoryDuration = 6 * time.Hour
	propertyTestRowsPerMinute   = int(time.Minute / propertyTestRowDuration)
	propertyTestRowsPerBake     = int(propertyTestBakeDuration / propertyTestRowDuration)
	deploymentsPerAxiom         = 40
)

var propertyTestDeploymentTime = time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)

// missingRow stands for five seconds without data.
var missingRow = EventCounts{Total: -1}

// randomDeployment is a service with its history and what it counts after a deployment, in rows of five seconds.
type randomDeployment struct {
	random                *rand.Rand
	evaluationInterval    time.Duration
	requestsPerRow        float64
	usualBadShare         float64
	historyRows, bakeRows []EventCounts
}

// checkRandomDeployments checks a statement for many deployments, which are the same in each run.
func checkRandomDeployments(t *testing.T, check func(t *testing.T, d randomDeployment)) {
	t.Helper()
	t.Parallel()
	for seed := range testsize.Seeds(uint64(deploymentsPerAxiom)) {
		random := rand.New(rand.NewPCG(seed, 1)) //nolint:gosec // repeatable
		d := randomDeployment{
			random: random, evaluationInterval: []time.Duration{5 * time.Second, 15 * time.Second, time.Minute}[random.IntN(3)],
			requestsPerRow: math.Pow(10, 3.5*random.Float64()), usualBadShare: []float64{0, 1e-4, 1e-3, 1e-2, 5e-2}[random.IntN(5)],
		}
		d.historyRows = d.drawRows(int(propertyTestHistoryDuration/propertyTestRowDuration), d.usualBadShare)
		d.bakeRows = d.drawRows(propertyTestRowsPerBake, d.usualBadShare)
		check(t, d)
		if t.Failed() {
			t.Fatalf("seed %d: evaluated every %s, %.3g requests/s, usually %g bad", seed, d.evaluationInterval, d.requestsPerRow/5, d.usualBadShare)
		}
	}
}

func (d randomDeployment) drawRows(count int, badShare float64) []EventCounts {
	rows := make([]EventCounts, count)
	for i := range rows {
		total := drawPoisson(d.random, d.requestsPerRow)
		rows[i] = EventCounts{Total: total, Bad: min(total, drawPoisson(d.random, total*badShare))}
	}
	return rows
}

// drawTroubledBake draws phases of trouble, idle phases and gaps.
func (d randomDeployment) drawTroubledBake() (rows []EventCounts) {
	for len(rows) < propertyTestRowsPerBake {
		phase := d.drawRows(1+d.random.IntN(10*propertyTestRowsPerMinute), math.Pow(10, -4*d.random.Float64()))
		switch d.random.IntN(8) {
		case 0:
			clear(phase)
		case 1:
			phase = slices.Repeat([]EventCounts{missingRow}, 1+len(phase)/10)
		}
		rows = append(rows, phase...)
	}
	return rows[:propertyTestRowsPerBake]
}

func drawPoisson(random *rand.Rand, mean float64) (count float64) {
	if mean > 50 {
		return max(0, math.Round(mean+math.Sqrt(mean)*random.NormFloat64()))
	}
	for product := random.Float64(); product > math.Exp(-mean); product *= random.Float64() {
		count++
	}
	return count
}

// newWatch returns a watch that has not evaluated anything yet.
func (d randomDeployment) newWatch(t *testing.T) *replayedWatch {
	t.Helper()
	series, from := CountsSeries{UsualRowDuration: propertyTestRowDuration}, propertyTestDeploymentTime.Add(-propertyTestHistoryDuration)
	for _, counts := range slices.Concat(d.historyRows, d.bakeRows) {
		if counts != missingRow {
			series.Rows = append(series.Rows, CountsRow{From: from, To: from.Add(propertyTestRowDuration), EventCounts: counts})
		}
		from = from.Add(propertyTestRowDuration)
	}
	recording := ServiceRecording{Name: "shop", Measures: []RecordedMeasure{{RuleName: "errors", TimeSeries: series}}}
	config := Config{BakeDuration: propertyTestBakeDuration, EvaluationInterval: d.evaluationInterval}
	w := &replayedWatch{
		config: config, recording: recording, plan: config.buildPlan(recording),
		deploymentResult: DeploymentResult{Deployment: DeploymentToReplay{Name: "2.4.0", DeployedAt: propertyTestDeploymentTime}},
	}
	if err := w.startRulesDetectorsAndWatch(); err != nil {
		t.Fatal(err)
	}
	return w
}

func (w *replayedWatch) evaluateBetween(from, to time.Duration) {
	for after := from + w.config.EvaluationInterval; after <= to && w.isOpenAndUndecided(); after += w.config.EvaluationInterval {
		w.evaluateRulesAndUpdateLane(w.deploymentResult.Deployment.DeployedAt.Add(after))
	}
}

func (d randomDeployment) judge(t *testing.T) DeploymentResult {
	t.Helper()
	w := d.newWatch(t)
	w.evaluateBetween(0, propertyTestBakeDuration)
	return w.deploymentResult
}

const never = 1000 * time.Hour

// timesToAct returns when people were asked or the version was rolled back, and when it was rolled back.
func timesToAct(r DeploymentResult) (detected, rolledBack time.Duration) {
	detected, rolledBack = never, never
	if r.IsDetected() {
		detected = r.DetectedAfter()
	}
	if r.RollbackDecidedAfter > 0 {
		rolledBack = r.RollbackDecidedAfter
	}
	return detected, rolledBack
}

func TestVersionWithoutBadEventsIsNeverBreached(t *testing.T) {
	checkRandomDeployments(t, func(t *testing.T, d randomDeployment) {
		d.bakeRows = d.drawTroubledBake()
		for i := range d.bakeRows {
			d.bakeRows[i].Bad = 0
		}
		if r := d.judge(t); r.HighestRulingPower != rules.PowerNone {
			t.Errorf("%s after %s: %s", r.HighestRulingPower, r.DetectedAfter(), r.BreachReason)
		}
	})
}

// fadingDelay is how long a few more early events can make trouble seem to fade.
const fadingDelay = time.Minute

func TestMoreBadEventsNeverMakeTheOutcomeMilderOrLater(t *testing.T) {
	checkRandomDeployments(t, func(t *testing.T, d randomDeployment) {
		d.bakeRows = d.drawRows(propertyTestRowsPerBake, min(1, (2+5*d.random.Float64())*max(d.usualBadShare, 1e-3)))
		before := d.judge(t)
		d.bakeRows = slices.Clone(d.bakeRows)
		for range 1 + d.random.IntN(20) {
			row := &d.bakeRows[d.random.IntN(len(d.bakeRows))]
			row.Bad = min(row.Total, row.Bad+1)
		}
		after := d.judge(t)
		detected, rolledBack := timesToAct(before)
		detectedWithMore, rolledBackWithMore := timesToAct(after)
		if detectedWithMore > detected || rolledBackWithMore > rolledBack+fadingDelay || after.OutcomeUnlessRolledBack == watcher.OutcomePassed && before.OutcomeUnlessRolledBack != watcher.OutcomePassed {
			t.Errorf("detected after %s, with more after %s; rolled back after %s, with more after %s", detected, detectedWithMore, rolledBack, rolledBackWithMore)
		}
	})
}

func TestIdleMinutesOnlyDelayTheOutcome(t *testing.T) {
	checkRandomDeployments(t, func(t *testing.T, d randomDeployment) {
		const warmUpMinutes = 5
		idleFrom, idleMinutes := warmUpMinutes+d.random.IntN(10), 1+d.random.IntN(10)
		d.bakeRows = slices.Concat(d.bakeRows[:warmUpMinutes*propertyTestRowsPerMinute], d.drawRows(propertyTestRowsPerBake-warmUpMinutes*propertyTestRowsPerMinute, math.Pow(10, -2*d.random.Float64())))
		detected, rolledBack := timesToAct(d.judge(t))
		d.bakeRows = slices.Insert(slices.Clone(d.bakeRows), idleFrom*propertyTestRowsPerMinute, make([]EventCounts, idleMinutes*propertyTestRowsPerMinute)...)[:propertyTestRowsPerBake]
		detectedWithIdle, rolledBackWithIdle := timesToAct(d.judge(t))
		delay := func(after time.Duration) time.Duration {
			if after > time.Duration(idleFrom)*time.Minute {
				return after + time.Duration(idleMinutes)*time.Minute
			}
			return after
		}
		if delay(detected) <= propertyTestBakeDuration && detectedWithIdle != delay(detected) {
			t.Errorf("detected after %s without and %s with %d idle minutes from minute %d", detected, detectedWithIdle, idleMinutes, idleFrom)
		}
		// The trouble begins just where it counts as late, so one event can decide on the wait. That runs on while it is idle.
		const endOfWait = (warmUpMinutes + 10) * time.Minute
		earliest, latest := rolledBack-fadingDelay, max(delay(rolledBack), endOfWait)+fadingDelay
		if latest <= propertyTestBakeDuration && (rolledBackWithIdle < earliest || rolledBackWithIdle > latest) {
			t.Errorf("rolled back after %s without and %s with %d idle minutes from minute %d", rolledBack, rolledBackWithIdle, idleMinutes, idleFrom)
		}
	})
}

func TestCleanerPastNeverDelaysDetectionByMoreThanOneStep(t *testing.T) {
	checkRandomDeployments(t, func(t *testing.T, d randomDeployment) {
		d.bakeRows = d.drawRows(propertyTestRowsPerBake, math.Pow(10, -2*d.random.Float64()))
		detected, _ := timesToAct(d.judge(t))
		d.historyRows = slices.Clone(d.historyRows)
		kept := float64(d.random.IntN(3)) / 4
		for i, row := range d.historyRows {
			d.historyRows[i].Bad = min(row.Bad, drawPoisson(d.random, row.Bad*kept))
		}
		if withCleanerPast, _ := timesToAct(d.judge(t)); withCleanerPast > detected+max(15*time.Second, d.evaluationInterval) {
			t.Errorf("detected after %s, with %g of the earlier errors after %s", detected, kept, withCleanerPast)
		}
	})
}

func TestEvaluationIntervalsAgreeWithinOneLongEvaluation(t *testing.T) {
	checkRandomDeployments(t, func(t *testing.T, d randomDeployment) {
		if d.requestsPerRow < 5 {
			return // chance decides
		}
		d.bakeRows = d.drawRows(propertyTestRowsPerBake, min(1, (5+20*d.random.Float64())*max(d.usualBadShare, 0.01)))
		var earliest, latest time.Duration = never, 0
		for _, d.evaluationInterval = range []time.Duration{5 * time.Second, 15 * time.Second, time.Minute} {
			detected, _ := timesToAct(d.judge(t))
			earliest, latest = min(earliest, detected), max(latest, detected)
		}
		if latest > (earliest+time.Minute-1).Truncate(time.Minute)+time.Minute {
			t.Errorf("detected after %s to %s", earliest, latest)
		}
	})
}

// Only a single spike is forgiven.
func TestVersionWithManyTimesTheUsualErrorsNeverPasses(t *testing.T) {
	checkRandomDeployments(t, func(t *testing.T, d randomDeployment) {
		const warmUp, pause = 6 * propertyTestRowsPerMinute, 2 * propertyTestRowsPerMinute
		first := warmUp + d.random.IntN(len(d.bakeRows)-warmUp-pause)
		bursts := []int{first, first + pause + d.random.IntN(len(d.bakeRows)-first-pause)} // of five seconds, each soon forgotten
		for range d.random.IntN(3) {
			bursts = append(bursts, d.random.IntN(len(d.bakeRows)))
		}
		for _, row := range bursts {
			d.bakeRows[row].Bad = d.bakeRows[row].Total
		}
		sum := func(rows []EventCounts) (sum EventCounts) {
			for _, row := range rows {
				sum = sum.Plus(row)
			}
			return sum
		}
		warm, before := sum(d.bakeRows[5*propertyTestRowsPerMinute:]), sum(d.historyRows)
		isPlainlyWorse := warm.Bad >= 30 && warm.Bad*before.Total >= 5*warm.Total*before.Bad
		if r := d.judge(t); isPlainlyWorse && r.OutcomeUnlessRolledBack == watcher.OutcomePassed {
			t.Errorf("passed with %g of %g bad, before %g of %g", warm.Bad, warm.Total, before.Bad, before.Total)
		}
	})
}

func TestLateAnnouncementIsJudgedLikeOneInTime(t *testing.T) {
	checkRandomDeployments(t, func(t *testing.T, d randomDeployment) {
		share := min(1, (5+20*d.random.Float64())*max(d.usualBadShare, 0.01))
		d.bakeRows = d.drawRows(propertyTestRowsPerBake, share)
		inTime := d.judge(t)
		unannounced := d.drawRows((1+d.random.IntN(5))*propertyTestRowsPerMinute, share)
		copy(d.historyRows[len(d.historyRows)-len(unannounced):], unannounced)
		if late := d.judge(t); !reflect.DeepEqual(withoutGraveHarm(late), withoutGraveHarm(inTime)) {
			t.Errorf("announced %d rows late: %+v\nin time: %+v", len(unannounced), late, inTime)
		}
	})
}

// withoutGraveHarm leaves out what is about the whole service, and so counts from before the announcement.
func withoutGraveHarm(r DeploymentResult) DeploymentResult {
	r.EvaluationWithHighestEValue.GraveHarm = nil
	for i := range r.LastEvaluations {
		r.LastEvaluations[i].GraveHarm = nil
	}
	return r
}

func TestRestartChangesNothing(t *testing.T) {
	checkRandomDeployments(t, func(t *testing.T, d randomDeployment) {
		d.bakeRows = d.drawTroubledBake()
		restartAfter := time.Duration(1+d.random.IntN(29)) * time.Minute
		restarted, forgotten := d.newWatch(t), d.newWatch(t)
		restarted.evaluateBetween(0, restartAfter)
		forgotten.evaluateBetween(0, restartAfter)
		restarted.evaluator = forgotten.evaluator
		restarted.evaluateBetween(restartAfter, propertyTestBakeDuration)
		if want := d.judge(t); !reflect.DeepEqual(restarted.deploymentResult, want) {
			t.Errorf("with a restart after %s: %+v\nwithout: %+v", restartAfter, restarted.deploymentResult, want)
		}
	})
}

func TestTroubleFromBeforeTheDeploymentIsNotBlamedOnIt(t *testing.T) {
	checkRandomDeployments(t, func(t *testing.T, d randomDeployment) {
		if d.requestsPerRow < 5 {
			return // the trouble may not be proven before the deployment
		}
		share := min(1, (10+20*d.random.Float64())*max(d.usualBadShare, 0.01))
		trouble := d.drawRows((10+d.random.IntN(15))*propertyTestRowsPerMinute, share)
		copy(d.historyRows[len(d.historyRows)-len(trouble):], trouble)
		d.bakeRows = d.drawRows(propertyTestRowsPerBake, share)
		if r := d.judge(t); r.RollbackDecidedAfter > 0 {
			t.Errorf("rolled back after %s, %d rows of trouble before: %s", r.RollbackDecidedAfter, len(trouble), r.BreachReason)
		}
	})
}
