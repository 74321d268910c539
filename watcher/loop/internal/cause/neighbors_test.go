package cause

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

func TestANeighborHasItsTieAndIsUnknownByItself(t *testing.T) {
	t.Parallel()
	plans := []rules.Plan{
		{Service: "web", DependsOn: []string{"shop"}},
		{Service: "shop", DependsOn: []string{"stock"}},
		{Service: "stock", DependsOn: []string{"db"}},
		{Service: "db"},
		{Service: "mail", PrometheusName: "away"},
	}
	var worse rules.QueryResult
	for i := range plans {
		plans[i].Rules = []rules.RuleSpec{{Kind: "error-rate", Options: []byte(`{"requests": "all_total", "errors": "failed_total"}`)}}
	}
	for i, value := range slices.Repeat([]float64{50, 100, 0, 500}, 4) {
		worse.Samples = append(worse.Samples, rules.Sample{Labels: map[string]string{"bakewatch_part": strconv.Itoa(i)}, Value: value})
	}
	c := &environmentCheck{dependentsByService: map[string][]string{}, dependenciesByService: map[string][]string{}}
	c.addDependents(plans)
	c.neighbors = servicehealth.NewComparison(plans, "production", servicehealth.ComparedPeriods{}).ReadNeighbors([]rules.QueryResult{worse, {Err: errors.New("away")}})

	var got []string
	for _, n := range c.neighborsOf("shop") {
		got = append(got, fmt.Sprint(n.Name, n.Tie, n.Changes[0].Err))
	}
	if want := []string{"web{false true} <nil>", "stock{true false} <nil>", "db{true false} <nil>", "mail{false false} away"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if names := findWitnesses(c.neighborsOf("shop"), func(c picture.Change) bool { return c.GotWorse(0) }); !slices.Equal(names, []string{"db", "stock"}) {
		t.Errorf("witnesses: %q", names)
	}
}
