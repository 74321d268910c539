package losses

import (
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// fall finds a service that does less of all its work, as a consumer with stalled partitions does. Lower demand looks the same, so
// only the yardstick can tell.
type fall struct {
	*bake
	fleet *fleet
	meter *yardstick.Meter // nil: there is too little past
	// lacksPast says that there is enough to see a fall, but to blame only a deep one.
	lacksPast bool
	calm      float64 // the rate before the deployment, without a surge
	trend     average // of the time without a fall
}

func (f *fall) begin(y *yardstick.Yardstick, rate float64, past time.Duration) {
	if past < pastOfSteady {
		return
	}
	memory := (trendMinutes * f.Minute).Seconds()
	f.meter, f.trend = y.NewMeter(f.Minute), average{rate * memory, memory}
	f.calm = rate
	f.lacksPast = past < pastForFalls && !f.IsWorker
}

// add takes the usual share of good answers, because nothing is lost when a scanner leaves.
func (f *fall) add(step *picture.Step, goodShare float64) {
	if f.meter == nil || !step.Version.IsScraped {
		return
	}
	whole := f.count(&step.Whole.Counts)
	now := yardstick.Level{Sum: max(whole.all, ratio(whole.good, goodShare)), Count: f.Interval.Seconds()}
	usual, _ := f.forecast.RateAt(f.age())
	usual = min(usual, f.calm, f.trend.rate())
	// The instances then tell more than their sum.
	areOthersServing := f.count(&step.Version.Counts).all < fallenShare*whole.all
	if areOthersServing || guard.LostInstance.Applies(f.fleet.hasAnyGoneDown()) {
		usual = 0
	}
	minutes := f.meter.Finding().Minutes
	f.meter.Add(f.at.Add(-f.Interval), f.at, now, usual)
	if found := f.meter.Finding(); found.Minutes > minutes && found.Raised == 0 && !found.IsBeyond() {
		span := max(f.Minute, f.Interval)
		f.trend.add(found.Now.Mean()*span.Seconds(), span, trendMinutes*f.Minute)
	}
}

func (f *fall) find() *Loss {
	if f.meter == nil {
		return nil
	}
	found := f.meter.Finding()
	lasted := time.Duration(found.Raised) * max(f.Minute, f.Interval)
	if found.IsBeyond() {
		lasted = max(lasted, f.at.Sub(found.Since))
	}
	s := Shortfall{Tally: Expect(found.Usual*lasted.Seconds(), found.Now.Mean()*lasted.Seconds(), lasted)}
	symptom := f.symptomOf(&s)
	symptom.Missing.MayBeDemand = true
	s.IsProven = found.IsBeyond() && s.hasLasted(symptom)
	if !s.isSuspect() {
		return nil
	}
	isUnjudged := guard.UnknownDemand.Applies(f.lacksPast && s.Served > deepShare*s.Expected())
	s.IsProven = s.IsProven && !isUnjudged
	reason := strings.TrimSpace(fmt.Sprintf("The service handles %s requests a second, down from %s. %s",
		quantity.FormatNumber(found.Now.Mean()), quantity.FormatNumber(found.Usual), f.meter.Describe()))
	if isUnjudged {
		reason += " That wasn't judged: there is too little history to tell it from lower demand."
	}
	return &Loss{Shortfall: s, IsUnjudged: isUnjudged, Reason: reason}
}
