package eprocess

import (
	"math"
	"testing"
)

func TestBaselineEstimatesShareDispersionAndDrift(t *testing.T) {
	for name, c := range map[string]struct {
		rate, share, dispersion, drift float64
		wantDispersion                 [2]float64 // minimum and maximum
		wantDrift                      [2]float64
	}{
		"clean":     {20, 0.005, 1, 0, [2]float64{1, 1.4}, [2]float64{0, 0.15}},
		"clustered": {20, 0.005, 4, 0, [2]float64{3, 6}, [2]float64{0, 0.2}},
		"drifting":  {50, 0.01, 1, 0.4, [2]float64{1, 1.6}, [2]float64{0.2, 0.6}},
	} {
		s := newSimulatedService(11, c.rate, c.share, c.dispersion, c.drift)
		minutes, _ := s.drawHistory(1)
		baseline, ok := EstimateBaseline(minutes, errorOptions)
		if !ok || math.Abs(baseline.UsualShare-c.share) > 0.3*c.share || baseline.NullShare < 1.25*baseline.UsualShare || baseline.ShareConfidenceBound < baseline.UsualShare {
			t.Errorf("%s: wrong shares: %+v", name, baseline)
		}
		if baseline.Dispersion < c.wantDispersion[0] || baseline.Dispersion > c.wantDispersion[1] || baseline.LogDriftStdDev < c.wantDrift[0] || baseline.LogDriftStdDev > c.wantDrift[1] {
			t.Errorf("%s: noise %+v", name, baseline)
		}
		if baseline.MaxBlipSteps != 0 || c.dispersion > 1 && baseline.StepsPerCluster != 1 {
			t.Errorf("%s: %d steps per cluster, blips of %d steps", name, baseline.StepsPerCluster, baseline.MaxBlipSteps)
		}
	}
}

func TestBaselineOfQuietServiceKeepsItsFewErrors(t *testing.T) {
	s := newSimulatedService(12, 0.1, 0.001, 1, 0)
	minutes, _ := s.drawHistory(7)
	baseline, ok := EstimateBaseline(minutes, errorOptions)
	if !ok || baseline.UsualShare < 0.0005 || baseline.UsualShare > 0.002 {
		t.Errorf("wrong usual share: %+v", baseline)
	}
}

func TestUsualShareIsAboveZeroWithoutErrors(t *testing.T) {
	minutes := make([]Counts, minutesPerDay)
	for i := range minutes {
		minutes[i].Total = 60
	}
	baseline, ok := EstimateBaseline(minutes, errorOptions)
	if !ok || baseline.UsualShare <= 0 || baseline.NullShare <= baseline.UsualShare || baseline.NullShare > 0.001 || baseline.StepsPerCluster != 1 {
		t.Errorf("%+v", baseline)
	}
}

func TestOutliersCountAsBlipsAndNotTowardUsualShare(t *testing.T) {
	s := newSimulatedService(13, 20, 0.001, 1, 0)
	minutes, _ := s.drawHistory(1)
	withoutBlips, _ := EstimateBaseline(minutes, errorOptions)
	for _, at := range []int{200, 700, 1200} {
		minutes[at].Bad = 0.3 * minutes[at].Total
		minutes[at+1].Bad = 0.3 * minutes[at+1].Total
	}
	baseline, _ := EstimateBaseline(minutes, errorOptions)
	if math.Abs(baseline.UsualShare-withoutBlips.UsualShare) > 1e-5 || baseline.Dispersion > withoutBlips.Dispersion+0.01 {
		t.Errorf("with blips %+v, without %+v", baseline, withoutBlips)
	}
	if baseline.MaxBlipSteps != 20 || withoutBlips.MaxBlipSteps != 0 {
		t.Errorf("blips of %d steps, and %d without any", baseline.MaxBlipSteps, withoutBlips.MaxBlipSteps)
	}
}

func TestSingleSpikeIsNotRecurringBlip(t *testing.T) {
	s := newSimulatedService(14, 20, 0.001, 1, 0)
	minutes, _ := s.drawHistory(1)
	minutes[500].Bad = 0.3 * minutes[500].Total
	if baseline, _ := EstimateBaseline(minutes, errorOptions); baseline.MaxBlipSteps != 0 {
		t.Errorf("%+v", baseline)
	}
}

func TestMissingMinutesDoNotCountAsHealthy(t *testing.T) {
	s := newSimulatedService(15, 20, 0.01, 4, 0)
	minutes, _ := s.drawHistory(1)
	withoutGaps, _ := EstimateBaseline(minutes, errorOptions)
	for i := range minutes {
		if i%3 == 0 {
			minutes[i] = MissingCounts
		}
	}
	baseline, ok := EstimateBaseline(minutes, errorOptions)
	if !ok || math.Abs(baseline.UsualShare-withoutGaps.UsualShare) > 0.2*withoutGaps.UsualShare {
		t.Errorf("with gaps %+v, without %+v", baseline, withoutGaps)
	}
	if _, ok := EstimateBaseline([]Counts{MissingCounts, MissingCounts, {0, 0}}, errorOptions); ok {
		t.Error("got a baseline from rows without events")
	}
	if _, ok := EstimateBaseline(nil, errorOptions); ok {
		t.Error("got a baseline from no rows")
	}
}

func TestTroubleInLastHalfHourRaisesNull(t *testing.T) {
	s := newSimulatedService(16, 50, 0.001, 1, 0)
	minutes, _ := s.drawHistory(1)
	for i := len(minutes) - 30; i < len(minutes); i++ {
		minutes[i].Bad = math.Round(0.2 * minutes[i].Total)
	}
	if baseline, _ := EstimateBaseline(minutes, errorOptions); baseline.NullShare < 0.15 {
		t.Errorf("%+v", baseline)
	}
}

func TestBaselineUsesFewestDaysWithEnoughErrors(t *testing.T) {
	minutes := make([]Counts, 7*minutesPerDay)
	for i := range minutes {
		minutes[i] = Counts{Total: 600, Bad: 6}
		if i >= 6*minutesPerDay {
			minutes[i].Bad = 1
		}
	}
	baseline, _ := EstimateBaseline(minutes, errorOptions)
	if math.Abs(baseline.UsualShare-1.0/600) > 1e-4 {
		t.Errorf("%+v", baseline)
	}
}

func TestNullShareIsCapped(t *testing.T) {
	minutes := make([]Counts, minutesPerDay)
	for i := range minutes {
		minutes[i] = Counts{Total: 10, Bad: 10}
	}
	if baseline, _ := EstimateBaseline(minutes, errorOptions); baseline.NullShare > maxNullShare || math.IsNaN(baseline.LogDriftStdDev) {
		t.Errorf("%+v", baseline)
	}
}

func BenchmarkEstimateBaselineFromWeek(b *testing.B) {
	s := newSimulatedService(1, 0.5, 0.001, 4, 0.4)
	minutes, _ := s.drawHistory(7)
	b.ReportAllocs()
	for b.Loop() {
		EstimateBaseline(minutes, errorOptions)
	}
}

func BenchmarkJudgeStep(b *testing.B) {
	s := newSimulatedService(1, 100, 0.01, 4, 0.4)
	var counts []Counts
	for range 120 {
		counts = append(counts, s.drawStep(1))
	}
	baseline := exactBaseline(0.01)
	baseline.Dispersion = 4
	config := JudgeConfig{TestSettings: halfHourBake, History: baseline, HasHistory: true, Baselines: []Baseline{baseline}, ControlBaselines: []Baseline{baseline}, Limit: 0.05, HasLimit: true, SmallestRegressionShare: 0.02}
	j := NewJudge(config)
	b.ReportAllocs()
	i := 0
	for b.Loop() {
		if i%120 == 0 { // a bake
			j = NewJudge(config)
		}
		j.AddStep(counts[i%120], []Counts{counts[(i+7)%120]}, 0)
		j.Finding()
		i++
	}
}

// Bursts raise the dispersion. Single errors must not count as whole clusters then.
func TestBurstsAmongSingleErrorsRaiseTheNull(t *testing.T) {
	minutes, _ := newSimulatedService(17, 0.5, 0.003, 1, 0).drawHistory(2)
	for _, at := range []int{200, 900, 1500, 2400} {
		minutes[at].Bad, minutes[at].Total = 28, 70
	}
	if b, _ := EstimateBaseline(minutes, errorOptions); b.Dispersion < 5 || b.NullShare < 2*b.UsualShare {
		t.Errorf("%+v", b)
	}
}
