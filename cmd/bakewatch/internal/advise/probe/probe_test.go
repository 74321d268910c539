package probe

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
)

func TestSelectorsWithOddNamesAreValidPromQL(t *testing.T) {
	for _, want := range []Selector{
		{"up", []Matcher{Equals("job", `a"} or up{b="\`)}},
		{"http.server.duration", []Matcher{Equals("service.name", "shop")}},
		{"up", []Matcher{Equals("job", "caf\ufffd")}},
		{"", []Matcher{Present("version")}},
	} {
		got, err := ParseSelector(want.String())
		if err != nil || got.Metric != want.Metric || len(got.Matchers) != 1 || !got.Has(want.Matchers[0]) {
			t.Errorf("%s is read as %s, %v", want, got, err)
		}
	}
}

func TestKeepLeavesTheOriginalAlone(t *testing.T) {
	all := Selector{Metric: "up"}.With(Present("version"), Equals("job", "shop"), Equals("canary", ""))
	before := all.String()
	if got := all.Keep(Matcher.RequiresCertainValue).String(); got != `up{job="shop"}` {
		t.Errorf("kept %s", got)
	}
	if all.String() != before {
		t.Errorf("%s became %s", before, all)
	}
}

func TestLabelListQuotesAndDropsDuplicates(t *testing.T) {
	if got := LabelList("job", "service.name", "job"); got != `job, "service.name"` {
		t.Errorf("got %s", got)
	}
}

type executorWithDryRun struct {
	actions.Executor // nil, so a real rollback panics
	err              error
	caveats          []string
}

func (e executorWithDryRun) CheckRollback(context.Context) error      { return e.err }
func (e executorWithDryRun) RollbackCaveats(context.Context) []string { return e.caveats }

func TestTryRollback(t *testing.T) {
	denied, caveats := errors.New("denied"), []string{"Auto-sync stays on."}
	for name, c := range map[string]struct {
		executor actions.Executor
		want     error
	}{
		"no dry run":                {struct{ actions.Executor }{}, actions.ErrNoDryRun},
		"it would work":             {executorWithDryRun{}, nil},
		"it would work in part":     {executorWithDryRun{caveats: caveats}, ErrIncomplete},
		"a caveat hides no failure": {executorWithDryRun{err: denied, caveats: caveats}, denied},
	} {
		got := TryRollback(t.Context(), c.executor)
		if !errors.Is(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestFailedForFindsOnlyTheGivenReasons(t *testing.T) {
	wrapped := fmt.Errorf("latency: %w", rules.NewQueryError(rules.QueryTimedOut, "slow"))
	if !FailedFor(wrapped, rules.QueryInvalid, rules.QueryTimedOut) {
		t.Error("a wrapped timeout isn't found")
	}
	if FailedFor(wrapped, rules.QueryInvalid) || FailedFor(nil, rules.QueryInvalid) {
		t.Error("a valid query counts as invalid")
	}
}

func TestTrialDropsOtherServicesButThePlanKeepsThem(t *testing.T) {
	plan := rules.Plan{
		IngestionDelay: rules.Duration(time.Minute),
		Rules:          []rules.RuleSpec{{Name: "errors", ReferenceServices: []rules.ReferenceService{{}}}, {Name: "latency"}},
	}
	got := NewTrial(plan, rules.Deployment{}, plan.Rules[:1]...).Plan
	if len(got.Rules) != 1 || len(got.Rules[0].ReferenceServices) > 0 || got.IngestionDelay != 0 {
		t.Errorf("the trial has the delay %v and the rules %+v", got.IngestionDelay, got.Rules)
	}
	if len(plan.Rules[0].ReferenceServices) == 0 {
		t.Error("the plan has lost its reference service")
	}
}
