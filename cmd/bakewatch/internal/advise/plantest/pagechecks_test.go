package plantest_test

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
	"github.com/bakewatch/bakewatch/watcher"
)

// runAndCheckPages requires that the script passes, and that all its messages are right at a glance. It returns them by test.
func runAndCheckPages(tb testing.TB, daemonFile string, script *plantest.Script) map[string][]actions.Message {
	tb.Helper()
	runner, messagesByTest := newRunner(daemonFile), map[string][]actions.Message{}
	runner.OnMessage = func(test *plantest.Test, m actions.Message) {
		messagesByTest[test.Name] = append(messagesByTest[test.Name], m)
	}
	for _, r := range runner.RunScript(tb.Context(), script) {
		if r.Status != plantest.StatusPassed {
			tb.Errorf("%s: %s", r.Name, strings.Join(r.Details, "\n"))
		}
		sent := messagesByTest[r.Name]
		for i, m := range sent {
			if fault := findFaultOfPage(m, sent[i+1:]); fault != "" {
				tb.Errorf("%s: %s:\n%s", r.Name, fault, m.PlainText())
			}
		}
	}
	return messagesByTest
}

var (
	waitingPattern = regexp.MustCompile(`Not rolling back now:|Asking first:|Waiting for objections first:|No action is taken:|It wasn't rolled back:`)
	coursePattern  = regexp.MustCompile(waitingPattern.String() + `|Without an answer|rolls? back by itself|Next, Bakewatch|Bakewatch (keeps|has stopped) watching`)
	commandPattern = regexp.MustCompile(`^(To|More)\b.*: bakewatch |^To replace it|^To undo it`)
	harmPattern    = regexp.MustCompile(`Usual(ly)?: |same minutes|^It began |Counted since|^Look at |^Also seen in`)
	oddsPattern    = regexp.MustCompile(`to 1, needed`)
	promisePattern = regexp.MustCompile(`(?m)(It|\d\S*) stays live(\.|$| although)|won't roll back by itself\.`)
)

// findFaultOfPage returns "" for a good message.
func findFaultOfPage(m actions.Message, later []actions.Message) string {
	text := m.PlainText()
	rollsBackAlone := func(next actions.Message) bool {
		return next.Watch == m.Watch && slices.Contains(next.Lines, "The plan lets Bakewatch decide this.")
	}
	switch {
	case m.Level == actions.LevelGood: // a pass says what it rests on
	case oddsPattern.MatchString(text):
		return "it has odds"
	case m.Question != nil && len(m.Question.Summary) > 0 && len(strings.Fields(m.Title+" "+strings.Join(m.Lines, " "))) > 60:
		return "it has over 60 words before its link"
	case len(waitingPattern.FindAllString(text, -1)) > 1:
		return "it has several reasons for waiting"
	case promisePattern.MatchString(text) && slices.ContainsFunc(later, rollsBackAlone):
		return "the version stays live, but is then rolled back"
	case strings.Contains(text, "by itself") && strings.Contains(text, "No matching [[authority]]"):
		return "it blames missing voters for a wait"
	}
	return cmp.Or(findMissingAnswer(m), findContradiction(text), findFaultOfOrder(m))
}

var patternsOfAnswers = map[string]*regexp.Regexp{
	"what was deployed":   regexp.MustCompile(`(?m)^Deployed .*\d\d:\d\d UTC|Deployed (by .+ )?(\w+ ago|just now)\.`),
	"why it is suspected": regexp.MustCompile(`\bcause\b|at fault|requests a rollback|what these services share`),
	"what happens next":   regexp.MustCompile(coursePattern.String() + `|stays live|unless someone objects|nothing (more|is judged)|(can't|won't|doesn't) roll back`),
	"what to type":        regexp.MustCompile(`: bakewatch `),
}

// findMissingAnswer leaves out messages that only end a question.
func findMissingAnswer(m actions.Message) string {
	if m.Audience != actions.AudiencePage || m.Level == actions.LevelGood || m.Level == actions.LevelInfo || m.Topic == string(watcher.EntryWatchOpened) {
		return ""
	}
	for answer, pattern := range patternsOfAnswers {
		if !pattern.MatchString(m.PlainText()) {
			return "it doesn't say " + answer
		}
	}
	return ""
}

var contradictions = [][2]string{
	{"It began with the deployment", "The release before it had"},
	{"is not the cause", "may have broken"},
	{"is not the cause", "likely cause"},
	{"is not the cause", "is intended"},
	{"The cause is unclear", "likely cause"},
	{"The likely cause is", "is intended"},
	{"is the likely cause", "as an outage elsewhere would"},
}

func findContradiction(text string) string {
	for _, pair := range contradictions {
		if strings.Contains(text, pair[0]) && strings.Contains(text, pair[1]) {
			return fmt.Sprintf("it says both %q", pair)
		}
	}
	return ""
}

// findFaultOfOrder wants the harm, then what Bakewatch does, and then what the reader can do.
func findFaultOfOrder(m actions.Message) string {
	isOfOutage := !strings.HasPrefix(m.Title, m.Service) // its page is complete after two lines, and the chat's details follow
	if isOfOutage || m.Topic == string(watcher.EntryRollbackVerification) {
		return ""
	}
	reached := 0
	for _, line := range m.Lines {
		part := reached
		switch {
		case commandPattern.MatchString(line):
			part = 2
		case coursePattern.MatchString(line):
			part = 1
		case harmPattern.MatchString(line):
			part = 0
		}
		if part < reached {
			return fmt.Sprintf("%q comes too late", line)
		}
		reached = part
	}
	return ""
}
