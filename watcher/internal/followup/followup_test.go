package followup

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
)

func failing(percent float64) picture.Level { return picture.Level{Sum: 100 * percent, Count: 10000} }

func reportOf(c serving.Course) *Report {
	c.Usual = failing(0.2)
	return &Report{Plan: &rules.Plan{Rules: []rules.RuleSpec{{Name: "errors", Kind: "error-rate"}}}, Courses: []serving.Course{c}}
}

func TestOnlyAnEndThatWasMeasuredIsTold(t *testing.T) {
	for name, c := range map[string]struct {
		then, last picture.Level
		rule       string
		isTold     bool
	}{
		"it has ended":              {failing(20), failing(0.2), "errors", true},
		"it is less":                {failing(20), failing(3), "errors", false},
		"there are no requests":     {failing(20), picture.Level{}, "errors", false},
		"the sums never showed it":  {failing(0.2), failing(0.2), "errors", false},
		"a small rise was proven":   {failing(0.8), failing(0.2), "errors", true},
		"it was about another rule": {failing(0.8), failing(0.2), "orders", false},
	} {
		if got := reportOf(serving.Course{Then: c.then, Last: c.last}).DescribeEnd(serving.Unchanged, c.rule, "1.1"); (got != "") != c.isTold {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestHarmIsToldOnceItOutlastsAStartAndWhileItGoesOn(t *testing.T) {
	for _, c := range []struct {
		lasted time.Duration
		end    picture.Level
		want   string
	}{
		{4 * time.Minute, failing(10), ""},
		{8 * time.Minute, failing(0.2), ""},
		{8 * time.Minute, failing(10), "10% of requests fail. Usual: 0.2%."},
	} {
		r := reportOf(serving.Course{Last: failing(10), End: c.end})
		r.At = r.At.Add(c.lasted)
		if got := r.DescribeHarm(); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
