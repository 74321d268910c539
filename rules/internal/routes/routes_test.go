package routes_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
	"github.com/bakewatch/bakewatch/rules/latency"
)

func TestEachRouteHasItsOwnTail(t *testing.T) {
	t.Parallel()
	edges := []float64{0.05, 0.1, 0.5, 5}
	shop := func(pay float64) picturetest.Traffic {
		return picturetest.Routes(map[string]picturetest.Traffic{"/pay": picturetest.Taking(pay, edges...), "/export": picturetest.Taking(4, edges...)})
	}
	usual, slow, byRoute := shop(0.03), shop(0.3), map[picture.Division]error{picture.ByRoute: nil}
	renamed := picturetest.Routes(map[string]picturetest.Traffic{"/list": picturetest.Taking(0.03, edges...), "/v2/pay": picturetest.Taking(4, edges...)})
	fast := picturetest.Routes(map[string]picturetest.Traffic{"/list": picturetest.Taking(0.03, edges...), "/pay": picturetest.Taking(0.03, edges...)})
	left := picture.Periods{Bad: picturetest.Between(-2*time.Hour, -100*time.Minute), Lingering: picturetest.Between(-100*time.Minute, 0)}
	picturetest.Run(t, &latency.Options{HistogramSelector: "d", Quantile: 0.99}, map[string]picturetest.Case{
		"as before":               {Scene: picturetest.Scene{Before: usual, Version: usual, Division: byRoute}, Want: picturetest.Passes},
		"slower":                  {Scene: picturetest.Scene{Before: usual, Version: slow, Division: byRoute}, Want: picturetest.RollsBack, Says: "/pay takes over 50ms"},
		"slower than the control": {Scene: picturetest.Scene{Before: usual, Version: slow, Control: usual, Division: byRoute}, Want: picturetest.RollsBack, Says: "/pay takes"},
		"like a bad version":      {Scene: picturetest.Scene{Before: usual.Then(-2*time.Hour, slow), Version: slow, Periods: left, Division: byRoute}, Want: picturetest.RollsBack, Says: "/pay takes over 50ms"},
		"renamed, and slower":     {Scene: picturetest.Scene{Before: fast, Version: renamed, Division: byRoute}, Want: picturetest.Asks, Says: "/v2/pay takes"},
		"too many to read":        {Scene: picturetest.Scene{Before: usual, Version: usual, Division: map[picture.Division]error{picture.ByRoute: picture.ErrTooManyParts}}, Want: picturetest.Passes, Says: "more than 1,000"},
	})
}
