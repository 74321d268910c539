package promql

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"
)

// SeriesOfAllVersions returns the series of the whole service, even if the selector has a matcher such as v="$version".
// It also returns the label that holds the version, or "".
func (s SeriesScope) SeriesOfAllVersions(selector *Selector) (all Series, versionLabel string) {
	selector, versionLabel = s.ofService(selector), s.versionLabel
	selector.matchers = slices.DeleteFunc(selector.matchers, func(m *labels.Matcher) bool {
		if m.Value == "$version" {
			versionLabel = m.Name
		}
		return m.Value == "$version" || m.Value == "$slot" || m.Value == "$cohort"
	})
	return Series{selector: selector, ignoresRenames: true}, versionLabel
}
