package phrase

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

func TestDurationsAreRoundedToWhatIsKnown(t *testing.T) {
	for want, d := range map[string]time.Duration{
		"0s": 0, "12s": 12 * time.Second, "4m": 4 * time.Minute, "4m30s": 4*time.Minute + 30*time.Second,
		"26m": 26*time.Minute + 20*time.Second, "1h": time.Hour, "1h5m": time.Hour + 5*time.Minute, "3d4h": 76 * time.Hour,
	} {
		if got := Duration(d); got != want {
			t.Errorf("%v: got %q, want %q", d, got, want)
		}
	}
	for want, got := range map[string]string{
		"26m20s": Seconds(26*time.Minute + 20400*time.Millisecond),
		"1s":     Minutes(0),
		"1m30s":  Minutes(90 * time.Second),
		"3m":     Minutes(150 * time.Second),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAQueryIsCalledByItsRule(t *testing.T) {
	breach := rules.Evaluation{RuleName: "queue", Verdict: rules.VerdictBreached, MeasuredValue: new(1576.0), Limit: new(500.0)}
	tooLow := breach
	tooLow.MeasuredValue = new(1.5)
	healthy := breach
	healthy.Verdict = rules.VerdictHealthy
	for _, c := range []struct {
		reason     string
		evaluation rules.Evaluation
		want       string
	}{
		{"The query returns 1,576. Limit: 500.", breach, "queue is 1,576, above its limit of 500."},
		{"The query returns 1.5. Usual: 900. Limit: 500.", tooLow, "queue is 1.5, below its limit of 500. Usual: 900. Limit: 500."},
		{"The query returns 3. Limit: 500.", healthy, "queue is 3. Limit: 500."},
		{"The query returns nothing.", rules.Evaluation{RuleName: "queue"}, "The query returns nothing."},
		{"4% of requests fail.", breach, "4% of requests fail."},
	} {
		if got := NameQuery(c.reason, c.evaluation); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestLatencyIsGivenAsATime(t *testing.T) {
	e := rules.Evaluation{MeasuredValue: new(0.0025), Unit: string(quantity.UnitRatio)}
	if got := Figure(e); got != "0.25%" {
		t.Errorf("without a percentile: %q", got)
	}
	e.Figures = []rules.Figure{{Title: "p99 latency", Value: 0.094, Unit: string(quantity.UnitSeconds)}}
	if got := Figure(e); got != "p99 94ms" {
		t.Errorf("with one: %q", got)
	}
}

func TestOddsAreGivenInWords(t *testing.T) {
	for eValue, want := range map[float64]string{0.51: "No sign of a regression.", 40: "The odds against chance are 40 to 1, and a breach needs 600 to 1."} {
		e := rules.Evaluation{Reason: "1% fail. Evidence: …", SequentialTest: &rules.SequentialTest{EValue: eValue, RequiredEValue: 600}}
		if got := Odds(e); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOddsDontCallAValueAboveItsLimitFine(t *testing.T) {
	e := rules.Evaluation{Verdict: rules.VerdictInconclusive, Reason: "20% fail. Evidence: …", MeasuredValue: new(0.2), Limit: new(0.02), SequentialTest: &rules.SequentialTest{EValue: 1}}
	if got := Odds(e); got != "That may be chance or a cold start, so nothing is proven yet." {
		t.Errorf("got %q", got)
	}
}

func TestHeadlineNamesAVersionOnlyAsAWordOfItsOwn(t *testing.T) {
	for headline, isNamed := range map[string]bool{
		"1.4 gets no requests": true, "The executor sees 1.3, not 1.4": true, `Its label is "1.4"`: true, "Rolled back (1.4)": true,
		"The rollback target is 1.4.1": false, "11.4 came after it": false, "1.4% of requests fail": false, "It took 1.4s": false,
	} {
		if NamesVersion(headline, "1.4", false) != isNamed {
			t.Errorf("%q: want %t", headline, isNamed)
		}
	}
}
