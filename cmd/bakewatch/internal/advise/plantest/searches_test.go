package plantest_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// written is what the real rules, guards and messages write in some plan tests.
type written struct {
	entries     []watcher.Entry
	evaluations []rules.Evaluation
	messages    []actions.Message
}

func collectWritten(t *testing.T, names ...string) (all written) {
	t.Helper()
	runner := newRunner("testdata/life/bakewatch.toml")
	runner.OnMessage = func(_ *plantest.Test, m actions.Message) { all.messages = append(all.messages, m) }
	runner.OnEntry = func(e watcher.Entry) {
		all.entries = append(all.entries, e)
		all.evaluations = append(all.evaluations, e.Evaluations...)
		if e.Ruling != nil {
			all.evaluations = append(all.evaluations, e.Ruling.Evaluations...)
		}
	}
	for _, name := range names {
		script, err := plantest.ReadScript("testdata/life/" + name + ".plantest")
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range runner.RunScript(t.Context(), script) {
			if r.Status != plantest.StatusPassed {
				t.Fatalf("%s: %s", r.Name, strings.Join(r.Details, "\n"))
			}
		}
	}
	return all
}

func TestEachSearchFindsWhatItsWriterWrites(t *testing.T) {
	runInParallel(t, false)
	all := collectWritten(t, "searched", "dead-route", "ended-trouble")
	isFound := func(_ string, found bool) bool { return found }
	for name, finds := range map[string]func(e rules.Evaluation) bool{
		"Symptom":         func(e rules.Evaluation) bool { return phrase.Symptom(e.Reason) == "20% of requests fail." },
		"CutFailingShare": func(e rules.Evaluation) bool { return isFound(phrase.CutFailingShare(e.Reason)) },
		"IsAboutRequests": func(e rules.Evaluation) bool { return phrase.IsAboutRequests(phrase.Symptom(e.Reason)) },
		"HasOtherFigures": func(e rules.Evaluation) bool {
			return e.Reasoning != nil && phrase.HasOtherFigures(e.Reasoning.Worse, e.Reason)
		},
		"CutRoute":         func(e rules.Evaluation) bool { return e.Curve != nil && isFound(phrase.CutRoute(e.Curve.Title)) },
		"CutSum":           func(e rules.Evaluation) bool { return isFound(phrase.CutSum(e.Reason)) },
		"FindErrorKinds":   func(e rules.Evaluation) bool { return phrase.FindErrorKinds(e.Reason) != "" },
		"FindSeverities":   func(e rules.Evaluation) bool { return phrase.FindSeverities(e.Reason) != "" },
		"NamesCause":       func(e rules.Evaluation) bool { return phrase.NamesCause(e.Attribution.String()) },
		"WithoutEarlier":   func(e rules.Evaluation) bool { return phrase.WithoutEarlier(e.Reason) != e.Reason },
		"FindQueryProblem": func(e rules.Evaluation) bool { return phrase.FindQueryProblem(e.Reason) != e.Reason },
		"IsAboutQuery":     func(e rules.Evaluation) bool { return phrase.IsAboutQuery(e.Reason) },
		"NameQuery":        func(e rules.Evaluation) bool { return phrase.NameQuery(e.Reason, e) != e.Reason },
		"SplitWithOdds": func(e rules.Evaluation) bool {
			return phrase.Odds(e) != "" && slices.Contains(phrase.SplitWithOdds(e), phrase.Odds(e))
		},
		"DropSaid": func(e rules.Evaluation) bool {
			return e.Reasoning != nil && strings.Contains(phrase.DropSaid(e.Reasoning.Blame, e.Reason), " fine in the same minutes.")
		},
		"the onset has a field": func(e rules.Evaluation) bool {
			return e.ValueSinceOnset != nil && strings.Contains(e.Reason, "Counted since")
		},
	} {
		if !slices.ContainsFunc(all.evaluations, finds) {
			t.Errorf("%s finds nothing in what the rules write", name)
		}
	}
	offersDetails := func(m actions.Message) bool {
		return slices.ContainsFunc(m.Lines, func(line string) bool { return phrase.HasCommand(line) && phrase.OffersDetails(line, m.Watch) })
	}
	if !slices.ContainsFunc(all.messages, offersDetails) {
		t.Error("HasCommand or OffersDetails finds nothing in the messages")
	}
	withheld := slices.IndexFunc(all.entries, func(e watcher.Entry) bool { return e.Withheld != "" })
	old := all.entries[max(withheld, 0)]
	old.Withheld = ""
	if withheld < 0 || old.WithFormerFactsFilled().Withheld != all.entries[withheld].Withheld {
		t.Error("a pass in shadow mode doesn't say what was withheld, or not as old journals do")
	}
}

func TestPageNamesABuildWhoseNumberIsAmongItsFigures(t *testing.T) {
	runInParallel(t, false)
	pages := 0
	for _, m := range collectWritten(t, "build-numbers").messages {
		if m.Topic != string(watcher.NoteTopicGraveHarm) {
			continue
		}
		pages++
		subject, figures, _ := strings.Cut(m.Title, ": ")
		if subject != "shop "+m.Version+" (production)" || !strings.Contains(figures, m.Version) {
			t.Errorf("build %s pages as: %s", m.Version, m.Title)
		}
	}
	if pages == 0 {
		t.Error("no build has paged")
	}
}
