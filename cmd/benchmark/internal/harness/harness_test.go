package harness

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

func TestSamplerReadsAheadUntilTheSeriesEnds(t *testing.T) {
	var store Store
	for _, name := range []string{"a", "b", "c"} {
		store.FindOrAdd("__name__", name).Add(0, 0)
	}
	const end = 150
	for second := 15; second <= end; second += 15 {
		store.FindOrAdd("__name__", "b").Write(second, float64(second), second < end)
	}
	s := NewSampler(&store, time.Minute)
	for second := 0; second <= end; second += 15 {
		got := s.QueryInstant(t.Context(), TimeOf(second), []rules.Query{{PromQLTemplate: "b"}})[0].Samples
		isRight := len(got) == 1 && got[0].Value == float64(second)
		if second == end {
			isRight = len(got) == 0
		}
		if !isRight || s.Err() != nil {
			t.Errorf("at %ds: got %v, %v", second, got, s.Err())
		}
	}
}

func TestPlanWithAnUnknownKeyIsAnError(t *testing.T) {
	if _, err := LoadPlans(map[string]string{"shop": "bak = '1m'"}); err == nil {
		t.Error("it was loaded")
	}
}
