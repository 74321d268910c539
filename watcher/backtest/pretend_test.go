package backtest

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

func TestQuietMomentsAvoidRolloutsAndBadVersions(t *testing.T) {
	hour := func(n int) time.Time { return time.Date(2026, 3, 1, n, 0, 0, 0, time.UTC) }
	deploy := func(service, version string, at int) Deployment {
		return Deployment{Event: rules.Deployment{Service: service, Version: version, Step: rules.DeploymentFinished, OccurredAt: hour(at)}}
	}
	actual := []Deployment{deploy("shop", "1", 6), deploy("cart", "9", 7), deploy("shop", "2", 12), deploy("shop", "1", 18)}
	var got []string
	for _, d := range findQuietMoments(actual[0].Event.LaneID(), actual, rules.TimeRange{From: hour(0), To: hour(23)}, time.Hour) {
		got = append(got, d.OccurredAt.Format("15h ")+d.Version)
	}
	if want := "02h pretended, 07h 1, 08h 1, 19h 1"; strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOwnRateLeavesOutWhatWasNotJudged(t *testing.T) {
	o := OwnRate{Service: "shop"}
	for range 9 {
		o.add(Result{Grade: GradeHealthy})
	}
	o.add(Result{Grade: GradeFalseAlarm, HasPaged: true})
	o.add(Result{Grade: GradeUnclear, Doubts: []string{"No data."}})
	want := "shop: 1 of 10 flagged, 1 paged, 0 rolled back. Its false-alarm rate is 10% (1.7% to 40.5%, with 95% confidence). 1 couldn't be judged. No data."
	if got := o.describe(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
