package watcher_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestFirstPageOfARestartNamesItsEditAndWhatToDo(t *testing.T) {
	const doubt = "Revert the ConfigMap shop/web yourself."
	l := newLaneHarness(t, watchertest.NewPlan()).deployAndPass("2.3.9")
	l.modifyEveryEvent = func(d *rules.Deployment) {
		d.Differences, d.RollbackDoubt = []string{"the key QUEUE of the ConfigMap web"}, doubt
	}
	l.submitDeploymentEvent("2.3.9+config.data-1", rules.DeploymentFinished)
	first := len(l.entries)
	l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
	page := fmt.Sprint(l.pagesSince(first))
	if l.OpenWatch.RollbackDecision != nil || strings.Count(page, doubt) != 1 || !strings.Contains(page, "It changes the key QUEUE") {
		t.Errorf("the decision is %v, and the page %s", l.OpenWatch.RollbackDecision, page)
	}
}

func TestNoReleaseMayBeInnocentWhileItsEditIsStillThere(t *testing.T) {
	const left = "That isn't back: ConfigMap web."
	for _, hasEdit := range []bool{true, false} {
		l := newLaneHarness(t, watchertest.NewPlan()).deployBreachAndStartRollback()
		result := l.newRollbackResult(actions.ResultDone)
		result.LiveVersion, result.Leftovers = "", release.Leftovers{Text: left, HasEdit: hasEdit}
		l.submitInput(watcher.LaneInput{RollbackResult: result})
		first := len(l.entries)
		l.advanceClock(time.Hour).submitVerdicts(rules.VerdictBreached)
		pages := l.pagesSince(first)
		_, body, _ := strings.Cut(pages[0], "\n")
		offersExcuse := strings.Contains(fmt.Sprint(pages), "the cause") || strings.Contains(fmt.Sprint(pages), "bakewatch false-alarm")
		if strings.HasPrefix(body, left) != hasEdit || offersExcuse == hasEdit {
			t.Errorf("with an edit: %t; the pages are %s", hasEdit, pages)
		}
	}
}

func TestQuestionDoesNotNameADeployerAndCallItUnknown(t *testing.T) {
	plan := watchertest.NewPlan()
	plan.Authorities[0] = rules.AuthorityClause{Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 1}, VoteTimeout: rules.Duration(time.Hour)}
	plan.PeopleByGroup = map[string][]string{"oncall": {"ana", "ben"}}
	l := newLaneHarness(t, plan)
	l.modifyEveryEvent = func(d *rules.Deployment) { d.DeployedBy = "kubernetes/helm" }
	l.deployBreachAndOpenQuestion()
	m, _ := messages.BuildMessageAboutLastEntry(entriesOfLastWatch(l.entries))
	if text := m.PlainText() + fmt.Sprint(m.Question.Details); !strings.Contains(text, "Deployed by kubernetes/helm") || strings.Contains(text, "isn't known who") {
		t.Error(text)
	}
}
