package rules

import lru "github.com/hashicorp/golang-lru/v2"

var placeholderNames = [...]string{"service", "environment", "version", "previous", "flag", "cohort", "slot"}

// recentPlaceholderValues lets all queries of a watch share two or three maps. It asks for dozens while it starts.
var recentPlaceholderValues, _ = lru.New[[len(placeholderNames)]string, map[string]string](1000) // fails only for a size below 1

// PlaceholderValues returns the values of the placeholders in a query, by name without the dollar
// sign. Unknown values are missing. The map is shared, and must not be changed.
func (d Deployment) PlaceholderValues() map[string]string {
	version, _ := SplitConfiguration(d.Version)
	previous, _ := SplitConfiguration(d.PreviousVersion)
	values := [...]string{d.Service, d.Environment, version, previous, d.FeatureFlag, d.Cohort, d.Slot}
	byName, isRecent := recentPlaceholderValues.Get(values)
	if isRecent {
		return byName
	}
	byName = map[string]string{}
	for i, value := range values {
		if value != "" {
			byName[placeholderNames[i]] = value
		}
	}
	recentPlaceholderValues.Add(values, byName)
	return byName
}
