package configs

import (
	"reflect"
	"testing"

	"github.com/bakewatch/bakewatch/rules/kinds"
)

func TestEarlierLoadsDoNotChangeTheBuiltinPresets(t *testing.T) {
	catalog := ComponentCatalog{RuleKinds: kinds.AllRuleKinds()}
	earlier, _ := loadBuiltinPresets(catalog)
	selection := earlier["otel-http"].SeriesSelection
	selection.LabelMatchers["job"], selection.VersionJoin.SharedLabels[0] = "changed", "changed"
	clear(earlier)

	want, _ := parseBuiltinPresets(catalog)
	if got, _ := loadBuiltinPresets(catalog); !reflect.DeepEqual(got, want) {
		t.Error("a caller's changes reach the next caller")
	}
	if _, problems := loadBuiltinPresets(ComponentCatalog{}); !problems.HasErrors() {
		t.Error("they aren't checked against another catalog")
	}
}
