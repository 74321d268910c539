package controlduty

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// timeToGetUsers has room for Prometheus to find a target, to scrape it twice, and for the round that reads it.
const timeToGetUsers = 4 * picture.LongestScrape

// byWeight lists the answers from the one that yields to all others.
var byWeight = []control.Result{"", control.Fine, control.AsBad, control.Worse, control.Broken}

// end is why a control ends. Without a text, it goes on.
type end struct {
	at     time.Time
	result control.Result
	text   string
	errors control.Errors
}

func findEnd(run control.Run, f Facts) end {
	answer, age := findAnswer(f.Evaluations), f.Now.Sub(run.StartedAt)
	isAwaited := slices.ContainsFunc(f.Evaluations, func(e rules.Evaluation) bool { return e.Control.IsAwaited })
	hasUsers := slices.ContainsFunc(f.Evaluations, func(e rules.Evaluation) bool { return e.Control.HasUsers })
	without := func(why string) end { return end{at: f.Now, text: "The control ends without an answer. " + why} }
	switch err := f.Report.StartErr; {
	case errors.Is(err, control.ErrTargetBroken):
		return end{at: f.Now, result: control.Broken, text: "The control, one instance of " + run.Version + ", doesn't start, so a rollback may fail too. The executor says that " + describeError(err)}
	case err != nil:
		return end{at: f.Now, result: control.Failed, text: "The watch goes on without a control. Its start has failed: " + describeError(err)}
	case answer.result != "":
		return answer
	case f.Obstacle != "":
		return without(f.Obstacle)
	case f.Report.IsInterrupted:
		return without("Bakewatch was interrupted.")
	case age < 0:
		return without("The clock was set back.")
	case age >= control.TimeToAnswer:
		return without("Its time is up.")
	case f.Evaluations == nil, f.IsRoundPartial:
	case !isAwaited:
		return without("The regression has ended.")
	case !hasUsers && !run.ServesAt.IsZero() && f.Now.Sub(run.ServesAt) >= timeToGetUsers:
		text := fmt.Sprintf("The watch goes on without a control. After %s, Prometheus shows too few requests of %s. Check that it keeps running, gets its share, is scraped, and has its version's label.",
			rules.Duration(timeToGetUsers), run.Version)
		return end{at: f.Now, result: control.Failed, text: text}
	}
	return end{}
}

func findAnswer(evaluations []rules.Evaluation) (answer end) {
	for _, e := range evaluations {
		if slices.Index(byWeight, e.Control.Result) > slices.Index(byWeight, answer.result) {
			answer = end{e.EvaluatedInstant, e.Control.Result, e.Control.Text, e.Control.Errors}
		}
	}
	return answer
}
