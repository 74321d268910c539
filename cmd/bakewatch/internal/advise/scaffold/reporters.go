package scaffold

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/configs"
)

// describeOtherReporter returns "" unless the plan reads the candidate's metric as another preset does, such as from
// sidecars instead of a waypoint.
func (f Folder) describeOtherReporter(p existingPlan, c *survey.Candidate) string {
	match := c.Preset.SeriesSelection.LabelMatchers
	for _, label := range slices.Sorted(maps.Keys(match)) {
		value := p.SeriesSelection.LabelMatchers[label]
		if value == "" || value == match[label] || strings.Contains(match[label], "$") {
			continue
		}
		if slices.ContainsFunc(f.Daemon.PresetsWithErrorRate(f.Catalog), func(other configs.Preset) bool {
			return metricNameOf(other.RequestsSelector) == p.requestsMetric && other.SeriesSelection.LabelMatchers[label] == value
		}) {
			return fmt.Sprintf("it selects %s=%q, but the service has %[1]s=%[3]q", label, value, match[label])
		}
	}
	return ""
}
