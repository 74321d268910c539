package plantest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

func TestComparedQueriesAreHeldToTheYardstick(t *testing.T) {
	t.Parallel()
	const (
		higher, lower = "compare_to = ['before']", "compare_to = ['before'], worse = 'lower'"
		critical      = higher + ", severity = 'critical'"
		asks          = "advance 5m\nexpect ruling ask\n"
	)
	// hourly has one value in the first quarter of each of eight hours, and the usual one in the rest.
	hourly := func(burst, usual int) string { return strings.Repeat(fmt.Sprintf("%dx14 %dx44 ", burst, usual), 8) }
	for name, c := range testsize.Cases(map[string]struct{ keys, past, now, steps string }{
		"an ordinary rise":                 {higher, hourly(20, 10), "22", passesUnpaged},
		"a larger rise":                    {higher, hourly(20, 10), "50", asks + `expect message "nothing rose by more than 100%"`},
		"an ordinary fall":                 {lower, hourly(50, 100), "45", passesUnpaged},
		"a fall to 0":                      {lower, hourly(50, 100), "0", asks + `expect message "nothing fell by more than 50%"`},
		"an ordinary rise from 0":          {critical, hourly(5, 0), "6", passesUnpaged},
		"a larger rise from 0":             {critical, hourly(5, 0), "60", asks},
		"an ordinary change of sign":       {critical, hourly(5, -5), "6", passesUnpaged},
		"a larger change of sign":          {critical, hourly(5, -5), "60", asks},
		"a larger fall below 0":            {lower, hourly(-10, -5), "-60", asks + `expect message "nothing fell by more than 5."`},
		"a constant":                       {critical, "-7x479", "-7", passesUnpaged},
		"no number":                        {critical, "7x479", "NaN", "advance 11m\nexpect no rollback\nexpect outcome open"},
		"a division by 0":                  {higher, "7x479", "Inf", asks},
		"an earlier outage":                {higher, "10x199 900x29 10x249", "20", asks},
		"a spike just before":              {higher, "10x454 900x4 10x19", "20", asks},
		"little history":                   {"worse_by = '1.02x', severity = 'critical'", "_x470 100x9", "104", "advance 5m\nexpect rollback 1.0"},
		"little history with a spike":      {higher, "_x450 10x9 900x2 10x16", "20", "advance 5m\n" + asks},
		"little history with bursts":       {critical, "_x450 10x9 30x4 10x14", "10 30x4 10x9", passesUnpaged},
		"a small worse_by":                 {"worse_by = '1.02x'", "100x479", "104", asks},
		"a large worse_by":                 {"worse_by = '3x'", "100x479", "250", passesUnpaged},
		"a short for":                      {critical + ", for = '1m'", "10x479", "20", "advance 3m\nexpect rollback 1.0"},
		"a long for":                       {higher + ", for = '7m'", "10x479", "20", "advance 7m\nexpect ruling none\n" + asks},
		"max is no matter of the ordinary": {higher + ", max = 15", hourly(20, 10), "20", "advance 3m\nexpect rollback 1.0"},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lagStory(c.keys, c.past, c.now, c.steps).run(t)
		})
	}
	for now, steps := range map[string]string{"10": passesUnpaged, "200": "advance 2m\nexpect rollback 1.0"} {
		story := lagStory(higher+", max = 100", "10x479", now, steps)
		story.runFailing(t, func(_ string, from, _ time.Duration) bool { return from < -24*time.Hour }) // the week
	}
}

func lagStory(keys, past, now, steps string) signStory {
	return signStory{
		plan:   "implicit_rules = false\nrule = [{ kind = 'error-rate', enabled = false }, { kind = 'latency', enabled = false }, { kind = 'query', expr = 'avg(lag)', " + keys + " }]",
		series: "load 1m from -8h\n  lag{} " + past + strings.Repeat(" "+now, 15) + "\n", steps: steps,
	}
}
