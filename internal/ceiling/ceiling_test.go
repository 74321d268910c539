package ceiling

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/bakewatch/bakewatch/rules/quantity"
)

func mean(route string, usual, now float64) Figure {
	return Figure{Subject: Subject{Route: route}, Unit: quantity.UnitSeconds, Usual: usual, Before: usual, Now: now, Sure: now, Slack: 0.025}
}

func drawFigures(r *rand.Rand) Figures {
	all, routes := Figures{mean("", 0, 0)}, 1+r.IntN(8)
	for i := range routes {
		usual := 0.01 + r.Float64()
		f := mean(fmt.Sprint("/", i), usual, usual*(1+float64(r.IntN(2))*9*r.Float64()))
		f.Share = 1 / float64(routes)
		all[0] = mean("", all[0].Usual+f.Share*f.Usual, all[0].Now+f.Share*f.Now)
		all = append(all, f)
	}
	return all
}

func TestProposalCoversItsFiguresButNoFaultBesideThem(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 1))
		figures := drawFigures(r)
		accepted := figures.Propose().InUse(figures)
		if got := accepted.FindExcesses(figures); got != nil {
			t.Fatalf("seed %d: %s leaves %+v", seed, accepted, got)
		}
		broken := &figures[r.IntN(len(figures))]
		broken.Sure += 30
		if got := accepted.FindExcesses(figures); len(got) != 1 || got[0].Subject != broken.Subject {
			t.Fatalf("seed %d: %s finds %+v", seed, accepted, got)
		}
	}
}

func TestAcceptedMeanCoversNoNewTail(t *testing.T) {
	over := func(edge, usual, now float64) Figure {
		return Figure{Subject: Subject{Edge: edge}, Unit: quantity.UnitRatio, Usual: usual, Now: now, Sure: now, Slack: 0.005}
	}
	figures := Figures{mean("", 0.1, 0.3), over(0.25, 0.001, 0.9), over(2.5, 0, 0.02)}
	if got := (List{{Value: 0.45, Unit: quantity.UnitSeconds}}).FindExcesses(figures); len(got) != 1 || got[0].Edge != 2.5 {
		t.Errorf("got %+v", got)
	}
	if got := figures.Propose().String(); got != "up to 450ms, up to 3% of requests over 2.5s" {
		t.Errorf("got %s", got)
	}
}

func TestCeilingHoldsForLaterBuildsUnlessOnlyAnUnusedLabelSetIt(t *testing.T) {
	for name, c := range map[string]struct {
		measured, before float64
		want             string
	}{
		"accepted after its rollback": {0.3, 0.1, "up to 450ms"},
		"a label whose change came":   {0, 0.2, "up to 450ms"},
		"a label without a change":    {0, 0.1, ""},
	} {
		f := mean("", 0.1, 0.3)
		f.Before = c.before
		if got := (List{{Value: 0.45, Measured: c.measured, Unit: quantity.UnitSeconds, IsInherited: true}}).InUse(Figures{f}); got.String() != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func FuzzParseLabel(f *testing.F) {
	for _, text := range []string{"latency 400ms", "latency POST /pay 2s", "work /poll 100%", "latency 2x", "latency -1s", "latency NaN", "latency"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		terms, err := ParseLabel(text)
		if err != nil {
			return
		}
		if c, err := terms.Ceiling(); err != nil || terms.Rule == "" || !(c.Value > 0) || math.IsInf(c.Value, 0) {
			t.Errorf("got %+v, %v", c, err)
		}
	})
}
