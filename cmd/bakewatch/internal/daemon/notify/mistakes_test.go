package notify

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
)

func TestAMistakeIsNewsUntilItIsToldAndAfterItWasFixed(t *testing.T) {
	told := map[string]string{}
	for i, step := range []struct {
		mistake string
		isNews  bool
	}{{"a", true}, {"a", false}, {"b", true}, {"", false}, {"b", true}} {
		plans := []rules.Plan{{File: "fine", Owner: "search"}, {File: "web", Owner: "pay", Origin: planorigin.Origin{Mistake: step.mistake}}}
		news := groupNewMistakes(plans, told)
		if (len(news["pay"]) == 1) != step.isNews || len(news["search"]) > 0 {
			t.Errorf("step %d: got %v", i, news)
		}
		for _, p := range news["pay"] {
			told[p.File] = p.Origin.Mistake
		}
	}
}
