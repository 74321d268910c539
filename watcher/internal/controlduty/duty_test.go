package controlduty

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/rules"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func TestEachStepIsJournaledOnce(t *testing.T) {
	silent, failure := []rules.Evaluation{{}}, errors.New(strings.Repeat("no\n", 5000))
	for name, c := range map[string]struct {
		after time.Duration
		facts Facts
		want  []string
	}{
		"it serves":                 {0, Facts{Report: Report{Key: "a", Serves: true}}, []string{Serves}},
		"news of an earlier one":    {0, Facts{Report: Report{Key: "b", StartErr: failure}}, nil},
		"a refusal":                 {0, Facts{Report: Report{Key: "a", StartErr: control.ErrRefused, IsStopped: true}}, []string{Ends, Stopped}},
		"the trouble is over":       {0, Facts{Evaluations: silent}, []string{Ends}},
		"Prometheus doesn't answer": {0, Facts{Evaluations: silent, IsRoundPartial: true}, nil},
		"the clock is set back":     {-time.Hour, Facts{}, []string{Ends}},
		"it can't be stopped":       {control.TimeToAnswer, Facts{Report: Report{Key: "a", StopErr: failure}}, []string{Ends, Stuck}},
	} {
		c.facts.Now = noon.Add(c.after)
		duty := &Duty{Run: control.Run{Key: "a", StartedAt: noon}}
		if got := takeSteps(t, duty, c.facts); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestGivingUpPagesAgain(t *testing.T) {
	duty := &Duty{Run: control.Run{StartedAt: noon, EndedAt: noon, IsStuck: true}}
	got := takeSteps(t, duty, Facts{Now: noon.Add(timeToStop), Report: Report{StopErr: errors.New("no")}})
	if !slices.Equal(got, []string{Stuck}) || duty.IsOpen() {
		t.Errorf("got %q and %+v", got, duty)
	}
}

func takeSteps(t *testing.T, duty *Duty, f Facts) (topics []string) {
	t.Helper()
	for duty.IsOpen() && len(topics) < 10 {
		step, isDue := Next(duty.Run, f)
		if !isDue {
			break
		}
		if len(step.Text) > 1000 || strings.Contains(step.Text, "\n") {
			t.Errorf("%s doesn't fit into a page", step.Topic)
		}
		duty.Run, topics = step.Run, append(topics, string(step.Topic))
	}
	return topics
}
