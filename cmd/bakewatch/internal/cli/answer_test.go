package cli

import (
	"testing"

	"github.com/bakewatch/bakewatch/watcher"
)

func TestAnswerThroughAClosedQuestionNamesTheWatchThatItShows(t *testing.T) {
	b, joined := newCLITest(t), newTestWatchWithOpenQuestion()
	joined.WatchSeq, joined.EventID = 8, "7" // so the desk returns it for watch 7
	b.fakeDesk.watches = []watcher.WatchView{joined}
	b.runAndExpectExitCode(0, "answer", "7", "roll-back", "--question", "9", "--as", "bea")
	b.expectStdoutContains("bakewatch answer 8 ")
}
