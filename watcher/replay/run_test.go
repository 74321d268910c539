package replay_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/replay"
)

// newRecordingWithFailureChange records a day with 600 requests a minute. The given shares of them fail before and
// after that minute.
func newRecordingWithFailureChange(before float64, minute int, after float64) replay.ServiceRecording {
	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // repeatable
	s := replay.CountsSeries{UsualRowDuration: time.Minute}
	for i := range 24 * 60 {
		share := before
		if i >= minute {
			share = after
		}
		bad := 0.0
		for range 600 {
			if random.Float64() < share {
				bad++
			}
		}
		s.Rows = append(s.Rows, replay.CountsRow{From: timeAtMinute(i), To: timeAtMinute(i + 1), EventCounts: replay.EventCounts{Total: 600, Bad: bad}})
	}
	return replay.ServiceRecording{Name: "shop", Measures: []replay.RecordedMeasure{{RuleName: "errors", TimeSeries: s}}}
}

const deploymentMinute = 23 * 60

var defaultConfig = replay.Config{BakeDuration: 30 * time.Minute}

func replayDeployment(t interface {
	Helper()
	Fatal(...any)
}, c replay.Config, r replay.ServiceRecording, bad bool,
) replay.DeploymentResult {
	t.Helper()
	f, err := c.ReplayDeployment(r, replay.DeploymentToReplay{Name: "2.4.0", DeployedAt: timeAtMinute(deploymentMinute), IsBad: bad})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestBadDeploymentIsDetected(t *testing.T) {
	f := replayDeployment(t, defaultConfig, newRecordingWithFailureChange(0.002, deploymentMinute, 0.05), true)
	if !f.IsDetected() || f.DetectedAfter() <= 0 || f.DetectedAfter() > 10*time.Minute || f.BreachedRuleName != "errors" || f.BreachReason == "" {
		t.Errorf("%+v", f)
	}
}

func TestGoodDeploymentPasses(t *testing.T) {
	f := replayDeployment(t, defaultConfig, newRecordingWithFailureChange(0.002, 24*60, 0), false)
	if f.IsDetected() || f.OutcomeUnlessRolledBack != watcher.OutcomePassed {
		t.Errorf("%+v", f)
	}
}

func TestMissingRowsLeadToNoDetectionAndNoPass(t *testing.T) {
	r := newRecordingWithFailureChange(0.002, 24*60, 0)
	r.Measures[0].TimeSeries.Rows = r.Measures[0].TimeSeries.Rows[:deploymentMinute]
	f := replayDeployment(t, defaultConfig, r, false)
	if f.IsDetected() || f.OutcomeUnlessRolledBack != watcher.OutcomeUndecided {
		t.Errorf("%+v", f)
	}
	for _, a := range f.LastEvaluations {
		if a.Verdict != rules.VerdictNoData || a.SequentialTest == nil || a.SequentialTest.OnHoldReason == "" {
			t.Errorf("%s: %s, test %+v", a.Verdict, a.Reason, a.SequentialTest)
		}
	}
}

func TestGoodDeploymentWithRandomGapsIsNotDetected(t *testing.T) {
	whole := newRecordingWithFailureChange(0.002, 24*60, 0)
	rapid.Check(t, func(t *rapid.T) {
		r := whole
		r.Measures = []replay.RecordedMeasure{whole.Measures[0]}
		rows := r.Measures[0].TimeSeries.Rows
		kept := append([]replay.CountsRow{}, rows[:deploymentMinute-10]...)
		for i, row := range rows[deploymentMinute-10:] {
			if rapid.IntRange(0, 2).Draw(t, "missing") > 0 || i < 5 {
				kept = append(kept, row)
			}
		}
		r.Measures[0].TimeSeries.Rows = kept
		if f := replayDeployment(t, defaultConfig, r, false); f.IsDetected() {
			t.Fatalf("%+v", f)
		}
	})
}

func TestResultDoesNotDependOnLaterRows(t *testing.T) {
	r := newRecordingWithFailureChange(0.002, deploymentMinute, 0.05)
	whole := replayDeployment(t, defaultConfig, r, true)
	rows := r.Measures[0].TimeSeries.Rows
	r.Measures[0].TimeSeries.Rows = rows[:deploymentMinute+int(whole.DetectedAfter()/time.Minute)]
	cut := replayDeployment(t, defaultConfig, r, true)
	if cut.DetectedAfter() != whole.DetectedAfter() || cut.BreachReason != whole.BreachReason {
		t.Errorf("with later rows: %+v\nwithout: %+v", whole, cut)
	}
}

func TestDeploymentIsNotPartOfItsBaseline(t *testing.T) {
	r := newRecordingWithFailureChange(0.002, deploymentMinute, 0.05)
	before := newRecordingWithFailureChange(0.002, deploymentMinute, 0.05)
	before.UnhealthyPeriods = []rules.TimeRange{{From: timeAtMinute(deploymentMinute), To: timeAtMinute(24 * 60)}}
	with, without := replayDeployment(t, defaultConfig, r, true), replayDeployment(t, defaultConfig, before, true)
	if with.DetectedAfter() != without.DetectedAfter() {
		t.Errorf("%s, %s", with.DetectedAfter(), without.DetectedAfter())
	}
}

// alarmAtNthFailureDetector has an alarm at its n-th failure. The value is how many failures are left until then.
type alarmAtNthFailureDetector int

// ObserveAndCheckAlarm takes more than 1% of bad requests for a failure, and missing data too.
func (f *alarmAtNthFailureDetector) ObserveAndCheckAlarm(observations []replay.MeasureObservation) bool {
	if share, ok := observations[0].NewVersionCounts.BadShare(); !ok || share > 0.01 {
		*f--
	}
	return *f <= 0
}

// newAlarmAtNthFailureDetector returns a detector that has an alarm after this many failures.
func newAlarmAtNthFailureDetector(failures alarmAtNthFailureDetector) replay.AlternativeDetector {
	return replay.AlternativeDetector{Name: "limit", StartRun: func(replay.DetectorStartInput) replay.RunningDetector {
		left := failures
		return &left
	}}
}

func TestOtherDetectorsObserveWholeBake(t *testing.T) {
	c := defaultConfig
	c.OtherDetectors = []replay.AlternativeDetector{newAlarmAtNthFailureDetector(1), newAlarmAtNthFailureDetector(30), newAlarmAtNthFailureDetector(31)}
	f := replayDeployment(t, c, newRecordingWithFailureChange(0.002, deploymentMinute, 0.05), true)
	want := []time.Duration{time.Minute, 30 * time.Minute, 0}
	for i, found := range f.OtherDetectorResults {
		if found.DetectedAfter != want[i] || found.CouldNotJudge {
			t.Errorf("detector %d: %+v, want %s", i, found, want[i])
		}
	}
}

func TestOtherDetectorsObserveGapsButNotEndOfRecording(t *testing.T) {
	c := defaultConfig
	c.OtherDetectors = []replay.AlternativeDetector{newAlarmAtNthFailureDetector(3)}
	for name, test := range map[string]struct {
		from, to int // the missing rows, in minutes after the deployment
		want     time.Duration
	}{
		"gap":                  {10, 20, 13 * time.Minute},
		"end of the recording": {10, 60, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRecordingWithFailureChange(0.002, 24*60, 0)
			r.Measures[0].TimeSeries.Rows = slices.Delete(r.Measures[0].TimeSeries.Rows, deploymentMinute+test.from, deploymentMinute+test.to)
			if f := replayDeployment(t, c, r, false); f.OtherDetectorResults[0].DetectedAfter != test.want {
				t.Errorf("%+v, want %s", f.OtherDetectorResults[0], test.want)
			}
		})
	}
}

// observationRecordingDetector is a detector that only records what it gets.
type observationRecordingDetector struct {
	detectorStartInput replay.DetectorStartInput
	observations       [][]replay.MeasureObservation
}

func (n *observationRecordingDetector) ObserveAndCheckAlarm(observations []replay.MeasureObservation) bool {
	n.observations = append(n.observations, observations)
	return false
}

func (n *observationRecordingDetector) toDetector() replay.AlternativeDetector {
	return replay.AlternativeDetector{Name: "recorder", StartRun: func(s replay.DetectorStartInput) replay.RunningDetector {
		n.detectorStartInput = s
		return n
	}}
}

func TestObservationDividedByDeploymentIsLeftOut(t *testing.T) {
	n, c := &observationRecordingDetector{}, defaultConfig
	c.OtherDetectors = []replay.AlternativeDetector{n.toDetector()}
	if _, err := c.ReplayDeployment(newRecordingWithFailureChange(0.002, deploymentMinute, 0.05), replay.DeploymentToReplay{DeployedAt: timeAtMinute(deploymentMinute).Add(20 * time.Second)}); err != nil {
		t.Fatal(err)
	}
	past := n.detectorStartInput.PerMeasureBaselines[0].RecentCounts
	before, withData := past.SumOfFirstObservations(past.ObservationCountIncludingMissing())
	if past.ObservationCountIncludingMissing() != 6*60 || withData != past.ObservationCountIncludingMissing()-1 || before.Total != 600*float64(withData) {
		t.Errorf("%d observations before the deployment, %d with data: %+v", past.ObservationCountIncludingMissing(), withData, before)
	}
	if len(n.observations) != 29 || n.observations[0][0].NewVersionCounts.Total != 600 || n.observations[0][0].AllVersionsCounts != n.observations[0][0].NewVersionCounts {
		t.Errorf("%d observations: %+v", len(n.observations), n.observations)
	}
}

func TestUsualShareLeavesOutUnhealthyPeriods(t *testing.T) {
	n, c := &observationRecordingDetector{}, defaultConfig
	c.OtherDetectors = []replay.AlternativeDetector{n.toDetector()}
	r := newRecordingWithFailureChange(0.002, 12*60, 0.05)
	replayDeployment(t, c, r, true)
	if level := n.detectorStartInput.PerMeasureBaselines[0].UsualBadShare; level < 0.02 {
		t.Errorf("with the unhealthy period: %g", level)
	}
	r.UnhealthyPeriods = []rules.TimeRange{{From: timeAtMinute(12 * 60), To: timeAtMinute(24 * 60)}}
	replayDeployment(t, c, r, true)
	if level := n.detectorStartInput.PerMeasureBaselines[0].UsualBadShare; level < 0.001 || level > 0.003 {
		t.Errorf("without the unhealthy period: %g", level)
	}
}

func TestUsualShareIsPositiveWithoutErrors(t *testing.T) {
	n, c := &observationRecordingDetector{}, defaultConfig
	c.OtherDetectors = []replay.AlternativeDetector{n.toDetector()}
	replayDeployment(t, c, newRecordingWithFailureChange(0, 24*60, 0), false)
	if level := n.detectorStartInput.PerMeasureBaselines[0].UsualBadShare; level <= 0 || level > 1e-6 {
		t.Errorf("%g", level)
	}
}

func TestDetectorThatDoesNotStartIsCounted(t *testing.T) {
	c := defaultConfig
	c.OtherDetectors = []replay.AlternativeDetector{{Name: "unable", StartRun: func(replay.DetectorStartInput) replay.RunningDetector { return nil }}, newAlarmAtNthFailureDetector(1)}
	results := []replay.DeploymentResult{replayDeployment(t, c, newRecordingWithFailureChange(0.002, deploymentMinute, 0.05), true)}
	for i, want := range []int{1, 0} {
		if got := replay.TallyResultsOfAlternativeDetector(results, i).NotJudgedDeploymentCount; got != want {
			t.Errorf("%s: %d not judged, want %d", c.OtherDetectors[i].Name, got, want)
		}
	}
}

func TestInvalidConfigIsRefused(t *testing.T) {
	r := newRecordingWithFailureChange(0.002, 24*60, 0)
	for name, c := range map[string]replay.Config{
		"no bake duration":               {},
		"bake shorter than the interval": {BakeDuration: time.Second, EvaluationInterval: time.Minute},
		"interval too short":             {BakeDuration: time.Minute, EvaluationInterval: time.Millisecond},
	} {
		if _, err := c.ReplayDeployment(r, replay.DeploymentToReplay{DeployedAt: timeAtMinute(0)}); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestTally(t *testing.T) {
	result := func(bad bool, power rules.Power, asked, decided, other time.Duration) replay.DeploymentResult {
		return replay.DeploymentResult{Deployment: replay.DeploymentToReplay{IsBad: bad}, HighestRulingPower: power, AskedAfter: asked, RollbackDecidedAfter: decided, OtherDetectorResults: []replay.DetectorResult{{DetectedAfter: other}}}
	}
	results := []replay.DeploymentResult{
		result(true, rules.PowerAuto, 0, time.Minute, 0),
		result(true, rules.PowerAsk, 3*time.Minute, 0, 2*time.Minute),
		result(true, rules.PowerNotify, 0, 0, 0),
		result(false, rules.PowerAsk, time.Minute, 0, 0),
		result(false, rules.PowerAuto, time.Minute, 2*time.Minute, 0),
		result(false, rules.PowerNone, 0, 0, time.Minute),
	}
	want := replay.DetectionTally{BadDeploymentCount: 3, DetectedBadDeploymentCount: 2, HealthyDeploymentCount: 3, FalseAlarmCount: 2, BadRolledBackWithoutAskingCount: 1, HealthyRolledBackWithoutAskingCount: 1, MedianDetectionTime: 3 * time.Minute}
	if got := replay.TallyResultsOfBakewatch(results); got != want {
		t.Errorf("%+v", got)
	}
	if got, want := replay.TallyResultsOfBakewatch(results).String(), "incidents: bad=3 detected=2 healthy=3 false=2"; got != want {
		t.Errorf("%s", got)
	}
	want = replay.DetectionTally{BadDeploymentCount: 3, DetectedBadDeploymentCount: 1, HealthyDeploymentCount: 3, FalseAlarmCount: 1, BadRolledBackWithoutAskingCount: 1, HealthyRolledBackWithoutAskingCount: 1, MedianDetectionTime: 2 * time.Minute}
	if got := replay.TallyResultsOfAlternativeDetector(results, 0); got != want {
		t.Errorf("other detector: %+v", got)
	}
}

func TestSlowRequestsAreJudgedHoweverManyAreUsual(t *testing.T) {
	for after, want := range map[float64]rules.Power{0.6: rules.PowerNone, 0.95: rules.PowerAuto} {
		r := newRecordingWithFailureChange(0.6, deploymentMinute, after)
		r.Measures[0].RuleName = "slow"
		if f := replayDeployment(t, defaultConfig, r, false); f.HighestRulingPower != want || f.OutcomeUnlessRolledBack == watcher.OutcomeUndecided {
			t.Errorf("%v: %+v", after, f)
		}
	}
}
