package topic_test

import (
	"go/constant"
	"go/types"
	"slices"
	"testing"

	"golang.org/x/tools/go/packages"

	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// writersOfNotes are the packages that make entries.
var writersOfNotes = []string{"../..", "../controlduty", "../../loop/...", "../../../integrations/nats/internal/store"}

// findTopics returns where each constant is declared or used as a topic. That finds untyped ones of other packages too.
func findTopics(t *testing.T) map[string]string {
	t.Helper()
	loaded, err := packages.Load(&packages.Config{Mode: packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesInfo}, writersOfNotes...)
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatal("the code can't be loaded:", err)
	}
	places := map[string]string{}
	for _, p := range loaded {
		for expr, found := range p.TypesInfo.Types {
			named, isNamed := found.Type.(*types.Named)
			if isNamed && found.Value != nil && slices.Contains([]string{"NoteTopic", "Topic"}, named.Obj().Name()) {
				places[constant.StringVal(found.Value)] = p.Fset.Position(expr.Pos()).String()
			}
		}
	}
	delete(places, "")
	return places
}

func TestEveryTopicHasARowAndEveryRowATopic(t *testing.T) {
	places := findTopics(t)
	for name, place := range places {
		if _, isKnown := topic.Find(name); !isKnown {
			t.Errorf("%s: the topic %q would be told to no one. Add its row to watcher/internal/topic/topic.go", place, name)
		}
	}
	for name := range topic.All() {
		if places[name] == "" {
			t.Errorf("no code names the topic %q", name)
		}
	}
}

func TestEveryRowSaysInOneWayWhoIsTold(t *testing.T) {
	for name, row := range topic.All() {
		ways := []bool{row.To != nil, row.HasOwnMessage, row.IsOfControl, row.IsOfCandidate, row.IsSilent}
		if chosen := slices.DeleteFunc(ways, func(is bool) bool { return !is }); len(chosen) != 1 {
			t.Errorf("%q needs exactly one of To, HasOwnMessage, IsOfControl, IsOfCandidate and IsSilent", name)
		}
		if hasLevel := row.Level != (topic.Row{}).Level; hasLevel != (row.To != nil) {
			t.Errorf("%q needs both Level and To, or neither", name)
		}
	}
}
