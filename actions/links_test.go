package actions_test

import (
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
)

func TestOwnLinkLabelsAreRecognizedInAnySpelling(t *testing.T) {
	for want, labels := range map[bool][]string{
		true:  {"Answer here", "ANSWER_HERE", "→ answer  here!", "Please answer here", "Ans\u200bwer\u3164here", "\u0410nswer h\u0435r\u0435", "Ａｎｓｗｅｒ ｈｅｒｅ", "Runbook", "run-book", "Runb00k", "rúnbóók"},
		false: {"", "pipeline", "notebook", "run 4711", "answers-api", "Конвейер сборки"},
	} {
		for _, label := range labels {
			if got := actions.ResemblesOwnLinkLabel(label); got != want {
				t.Errorf("%q: got %t", label, got)
			}
		}
	}
}

func TestOwnLinksComeFirstAndOthersShowTheirHost(t *testing.T) {
	m := actions.Message{Links: map[string]string{"! Vote": "https://bakewatch.example@evil.example/", "Answer here": "https://bakewatch.example/", "runbook": "https://wiki.example/"}}
	var got []string
	for _, link := range m.WebLinks() {
		got = append(got, link.Label)
	}
	if want := []string{"Answer here", "runbook", "! Vote (evil.example)"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
