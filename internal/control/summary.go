package control

import (
	"cmp"
	"fmt"
	"time"
)

var resultLabels = map[Result]string{Fine: "fine", AsBad: "as bad", Worse: "worse", Broken: "broken"}

// Label says in a word or two what it has shown.
func (r Run) Label() string {
	if !r.HasEnded() {
		return "no answer yet"
	}
	return cmp.Or(resultLabels[r.Result], "no answer")
}

// Summarize says when it ran, and what it showed. It repeats nothing of Text, so both can be on one screen.
func (r Run) Summarize(in *time.Location) string {
	when := "since " + r.StartedAt.In(in).Format(time.TimeOnly)
	if r.HasEnded() {
		when = r.StartedAt.In(in).Format(time.TimeOnly) + " to " + r.EndedAt.In(in).Format(time.TimeOnly)
	}
	text := fmt.Sprintf("One instance of %s as a control, %s: %s.", r.Version, when, r.Label())
	if r.IsStuck && r.StoppedAt.IsZero() {
		text += " It couldn't be stopped, and may still serve users."
	}
	return text
}
