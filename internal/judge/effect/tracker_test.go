package effect

import (
	"math"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

func TestAPassNamesOnlyWhatIsBeyondTheNormalVariation(t *testing.T) {
	t.Parallel()
	const nothing = "Nothing changed beyond the normal variation of its mean latency."
	for name, c := range map[string]struct {
		swing, requests, seconds float64
		want                     string
	}{
		"steady and faster":  {0, 3000, 0.085, "What changed: mean latency −15% (100ms to 85ms)."},
		"steady and slower":  {0, 3000, 0.115, "What changed: mean latency +15% (100ms to 115ms)."},
		"it always swings":   {0.3, 3000, 0.115, nothing},
		"too few requests":   {0, 3, 0.115, nothing},
		"no requests at all": {0, 0, 0.1, ""},
	} {
		week := service(func(hour float64) (float64, float64) { return 3000, 0.1 * (1 + c.swing*math.Sin(2*hour)) })
		tracker := NewTracker(deployedAt, halfHour)
		tracker.Learn(&picture.Past{Week: week.rows(deployedAt)})
		for minute := range time.Duration(30) {
			step := &picture.Step{At: deployedAt.Add(minute * time.Minute)}
			step.Version.Durations = picture.Durations{Count: c.requests, Seconds: c.requests * c.seconds}
			step.Others.Durations = picture.Durations{Count: 3000, Seconds: 300}
			if minute < 3 {
				step.Version.Durations.Seconds *= 10 // a cold start
			}
			tracker.Add(step)
		}
		var report Report
		tracker.AddTo(&report, OfPass())
		if got := report.Describe(); got != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestAShortBakeSaysNothingOfCPU(t *testing.T) {
	t.Parallel()
	for bake, want := range map[time.Duration]bool{2 * time.Minute: false, 15 * time.Minute: true} {
		tracker := NewTracker(deployedAt, bake)
		for age := time.Duration(0); age <= bake; age += 15 * time.Second {
			step := &picture.Step{At: deployedAt.Add(age)}
			step.Fleet.Instances = []picture.Instance{{IsSelected: true, Usage: picture.Usage{Cores: 1, RequestsPerSecond: 10}}}
			tracker.Add(step)
		}
		var report Report
		tracker.AddTo(&report, OfPass())
		if _, isKnown := report.Find(CPU); isKnown != want {
			t.Errorf("%s: got %+v", bake, report)
		}
	}
}
