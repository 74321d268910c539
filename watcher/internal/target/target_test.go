package target

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
)

func TestSkippingALongLifeNeedsAPerson(t *testing.T) {
	for skipped, needsPerson := range map[Version]bool{
		{Name: "2", Against: "It failed.", LiveFor: longLife}:               false,
		{Name: "2", Against: "It failed.", LiveFor: longLife + time.Minute}: true,
		{Name: "2", Barred: "It failed.", LiveFor: 2 * longLife}:            false,
	} {
		got := Choose([]Version{skipped, {Name: "1", Doubt: "It was quiet."}, {Name: "0"}})
		if got.Version != "1" || got.Remark != "The rollback skips 2. It failed. It was quiet." {
			t.Errorf("after %+v: got %+v", skipped, got)
		}
		if (got.DoubtReason != "") != needsPerson || (got.Alternative == "2") != needsPerson {
			t.Errorf("after %+v: got %+v, want a person: %t", skipped, got, needsPerson)
		}
	}
}

func TestReadingChangesOnlyWhatItSees(t *testing.T) {
	failing := func(percent float64) picture.Level { return picture.Level{Sum: 10 * percent, Count: 1000} }
	harmful, neverStarted := Record{Harm: "Earlier."}, Record{Harm: "Earlier.", NeverStarted: true}
	for name, c := range map[string]struct {
		record Record
		course serving.Course
		want   string
	}{
		"harm has ended":                 {harmful, serving.Course{Then: failing(10), Last: failing(0)}, ""},
		"harm is too small for the sums": {harmful, serving.Course{Then: failing(0.5), Last: failing(0.5)}, "Earlier."},
		"nothing was measured since":     {harmful, serving.Course{Then: failing(10)}, "Earlier."},
		"the old version did its work":   {neverStarted, serving.Course{Then: failing(10), Last: failing(0)}, "Earlier."},
		"an old breach did no harm":      {Record{Harm: "Earlier.", IsGuess: true}, serving.Course{Then: failing(0), Last: failing(0)}, ""},
		"new harm":                       {Record{}, serving.Course{Then: failing(0), Last: failing(3)}, "3%"},
		"a blip has just ended":          {Record{}, serving.Course{Then: failing(0), Last: failing(3), End: failing(0)}, ""},
		"another's outage goes on":       {Record{IsExcused: true}, serving.Course{Then: failing(50), Last: failing(50)}, ""},
		"what was kept has become grave": {harmful.Kept(), serving.Course{Then: failing(20), Last: failing(30)}, "30%"},
	} {
		c.record.At, c.course.Usual = time.Unix(1, 0), failing(0.1)
		got := c.record.WithReading(Reading{Courses: []serving.Course{c.course}}).Harm
		if first, _, _ := strings.Cut(got, " "); first != c.want {
			t.Errorf("%s: the harm is %q, want %q", name, got, c.want)
		}
	}
}

func TestExcuseLastsOnlyAsLongAsItsCause(t *testing.T) {
	failing := func(percent float64) picture.Level { return picture.Level{Sum: 100 * percent, Count: 10000} }
	for last, isLost := range map[float64]bool{40: false, 15: true} {
		course := serving.Course{Usual: failing(0.1), Before: failing(40), Then: failing(40), Last: failing(last)}
		read := Record{IsExcused: true, At: time.Unix(1, 0)}.WithReading(Reading{Courses: []serving.Course{course}})
		if doubt := read.Describe(Version{Name: "1.1"}).Unconfirmed; (doubt != "") != isLost {
			t.Errorf("%v%% after an outage of 40%%: %q", last, doubt)
		}
	}
}

func TestLateTroubleNeedsAPersonUnlessItWasNoWorse(t *testing.T) {
	for name, c := range map[string]struct {
		then, now   serving.Levels
		needsPerson bool
	}{
		"more errors now":      {serving.Levels{Errors: 0.1}, serving.Levels{Errors: 0.5}, false},
		"only slower now":      {serving.Levels{Errors: 0.1}, serving.Levels{Slowness: 2}, true},
		"nothing measured":     {serving.Levels{Errors: 0.1}, serving.Levels{}, true},
		"as slow, with errors": {serving.Levels{Slowness: 1}, serving.Levels{Slowness: 0.98, Errors: 0.05}, false},
		"fast, with errors":    {serving.Levels{Slowness: 1}, serving.Levels{Slowness: 0.1, Errors: 0.05}, true},
		"fast, as all fail":    {serving.Levels{Slowness: 1}, serving.Levels{Slowness: 0.1, Errors: 1}, false},
		"all crash":            {serving.Levels{Slowness: 1}, serving.Levels{Downtime: 1}, false},
	} {
		got := Trouble{Levels: c.then}.Compare(authority.RollbackTarget{Version: "1.1"}, "1.2", serving.Now{Version: c.now})
		if (got.DoubtReason != "") != c.needsPerson {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestUnknownPodStateIsNoHarm(t *testing.T) {
	at := time.Unix(1_800_000_000, 0)
	for reason, ready := range map[string]*float64{"Pod state is unknown.": nil, "2 of 2 pods crashed.": new(0.0)} {
		r := Record{}.WithWatch(Watch{
			Plan: &rules.Plan{Rules: []rules.RuleSpec{{Name: "pods", Kind: rules.KindPods}}}, LiveAt: at, EndedAt: at, HasServed: true,
			Evaluations: []rules.Evaluation{{RuleName: "pods", Verdict: rules.VerdictInconclusive, Sign: rules.SignDoubt, Reason: reason, MeasuredValue: ready, EvaluatedInstant: at}},
			Kept:        func(rules.Evaluation) bool { return false },
		})
		if isDegraded := r.Describe(Version{Name: "1.0"}).Against != ""; isDegraded != (ready != nil) {
			t.Errorf("%s: got %+v", reason, r)
		}
	}
}
