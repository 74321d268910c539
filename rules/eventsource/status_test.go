package eventsource

import "testing"

var testWords = StatusWords{Finished: []string{"success"}, Ignored: []string{"pending"}, Failed: []string{"failed"}, Kinds: []string{"on.success"}}

func TestWorstWordOfAStatusCounts(t *testing.T) {
	for status, want := range map[string]Outcome{
		"SUCCESS": OutcomeFinished, "pending_success": OutcomeIgnored, "UpgradeFailed pending": OutcomeFailed, "unsuccessful": OutcomeUnknown,
	} {
		if got := testWords.Classify(status); got != want {
			t.Errorf("%s: got %d, want %d", status, got, want)
		}
	}
}

func TestOnlyTheEndOfAnEventTypeSaysItsOutcome(t *testing.T) {
	for eventType, want := range map[string]Outcome{
		"com.acme.failed.deployment.v1.2": OutcomeFailed, "failed-payments.deployment.success": OutcomeFinished, "On.Success": OutcomeUnknown,
	} {
		if got := testWords.ClassifyEventType(eventType); got != want {
			t.Errorf("%s: got %d, want %d", eventType, got, want)
		}
	}
}
