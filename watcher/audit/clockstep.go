package audit

import "time"

// shiftOpenQuestion converts the times that its deadline counts from to a clock that was set.
func (w *watchState) shiftOpenQuestion(by time.Duration) {
	if by == 0 || w.openQuestionEntry == nil {
		return
	}
	w.openQuestionEntry.At = w.openQuestionEntry.At.Add(by)
	for i := range w.entriesAboutOpenQuestion {
		e := &w.entriesAboutOpenQuestion[i]
		if e.At = e.At.Add(by); e.Vote != nil {
			vote := *e.Vote
			vote.At = vote.At.Add(by)
			e.Vote = &vote
		}
	}
}
