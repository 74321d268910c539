package rules

import (
	"maps"
	"reflect"
	"testing"

	"pgregory.net/rapid"
)

func TestOnlyEqualDeploymentsSharePlaceholderValues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := map[string]string{}
		draw := func(name string) string {
			if value := rapid.SampledFrom([]string{"", "a", "aa"}).Draw(t, name); value != "" {
				want[name] = value
			}
			return want[name]
		}
		d := Deployment{
			Service: draw("service"), Environment: draw("environment"), Version: draw("version"), PreviousVersion: draw("previous"),
			FeatureFlag: draw("flag"), Cohort: draw("cohort"), Slot: draw("slot"),
		}
		first, second := d.PlaceholderValues(), d.PlaceholderValues()
		if !maps.Equal(first, want) || reflect.ValueOf(first).Pointer() != reflect.ValueOf(second).Pointer() {
			t.Fatalf("got %v at %[1]p and %p, want %v once", first, second, want)
		}
	})
}
