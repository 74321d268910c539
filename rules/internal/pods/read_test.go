package pods

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

func TestOnlyPodsOfTheSameConfigurationCount(t *testing.T) {
	for version, want := range map[string]rules.Verdict{"v2.0+config.a": rules.VerdictHealthy, "2.0+config.b": rules.VerdictNoData, "2.0": rules.VerdictNoData, "": rules.VerdictNoData} {
		got := make([]rules.QueryResult, problemResult+1)
		got[readyResult].Samples = []rules.Sample{{Labels: map[string]string{"pod": "a", "version": version}, Value: 1}}
		e := (&rule{patience: time.Minute}).NewEvidence(rules.Deployment{Version: "2.0", Revision: "2.0+config.a"})
		if result := e.AddQueryResultsAndEvaluate(time.Unix(1, 0), got); result.Verdict != want {
			t.Errorf("%q: %s, want %s", version, result.Verdict, want)
		}
	}
}
