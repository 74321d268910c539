package work

import (
	"fmt"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const instantLabel = "instant"

// arrivals notices late samples: the counters of an instant are higher when they are read again one evaluation later.
type arrivals struct {
	at            time.Time
	sum           float64
	late, counted float64
}

func (o *Options) arrivalsExpr(all promql.Series, interval rules.Duration) promql.Expr {
	sum := func(name string, ago rules.Duration) string {
		return fmt.Sprintf(`label_replace(%s, %q, %q, "", "")`, o.apply(all.Ago(ago), promql.Series.EventSumExpr), instantLabel, name)
	}
	return promql.Expr{Template: sum("this", 0) + " or " + sum("last", interval)}
}

func (e *evidence) addArrivals(got []rules.QueryResult, counted float64) {
	before := e.arrivals
	if e.arrivals = (arrivals{}); len(got) <= counterSums || got[counterSums].Err != nil {
		return
	}
	a, again := arrivals{at: e.at, counted: counted}, 0.0
	for _, s := range got[counterSums].Samples {
		switch s.Labels[instantLabel] {
		case "this":
			a.sum = s.Value
		case "last":
			again = s.Value
		}
	}
	// Some servers keep only 12 digits. The comparison is also false for values that aren't finite.
	if change := again - before.sum; e.at.Sub(before.at) == e.interval && math.Abs(change) > max(0.5, (again+before.sum)*1e-11) {
		a.late = change
	}
	e.arrivals = a
}

// Arrivals returns how many requests the last evaluation counted, and how many came too late for the one before it.
func (e *evidence) Arrivals() (counted, late float64) { return e.arrivals.counted, e.arrivals.late }
