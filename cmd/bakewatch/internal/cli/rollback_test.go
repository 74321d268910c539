package cli

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/watcher"
)

func TestPromptConfirmsExactlyWhatItShowed(t *testing.T) {
	t.Parallel()
	passed := newEndedTestWatch(watcher.OutcomePassed)
	passed.RollbackOffer = &watcher.RollbackOffer{WatchSeq: 7, From: "2.4.0", To: "2.3.9", Doubt: "2.3.9 never passed here.\x1b[2J"}
	for answer, confirms := range map[string]bool{"y\n": true, " Yes\n": true, "\n": false, "": false, "no\n": false, "yesterday\n": false} {
		var prompt strings.Builder
		p := NewProgram(strings.NewReader(answer), &prompt, &prompt)
		ref, err := p.confirmLateRollback(t.Context(), &fakeDesk{watches: []watcher.WatchView{passed}}, watcher.WatchRef{NumberEventIDOrService: passed.Lane.Service})
		isConfirmed := ref == watcher.WatchRef{NumberEventIDOrService: "7", FromVersion: "2.4.0", ToVersion: "2.3.9"}
		if isConfirmed != confirms || (err == nil) != confirms {
			t.Errorf("%q: %+v, %v", answer, ref, err)
		}
		if text := prompt.String(); !strings.Contains(text, "never passed here") || !strings.Contains(text, "from 2.4.0 to 2.3.9?") || strings.Contains(text, "\x1b") {
			t.Errorf("prompt: %q", text)
		}
	}
}

func TestEmptyVersionDoesNotSkipTheConfirmation(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{{"--from", "2.4.0"}, {"--to", "2.3.9"}, {"--from", "", "--to", ""}} {
		newCLITest(t).runAndExpectExitCode(exitCodeUsage, append([]string{"rollback", "checkout", "--reason", "x"}, flags...)...)
	}
}
