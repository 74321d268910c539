package compare

import (
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
)

// source returns all that the rule wants in the picture of a deployment.
func (r *Rule) source(d rules.Deployment) *read.Source {
	c := &r.config
	s := c.baseSource()
	s.Divides, s.By = c.judgesRoutes() || c.Distribution != nil, c.Settings.By
	s.ReadsStarts = c.followsStarts() && c.Settings.WarmUpSource == rules.WarmUpFromStarts
	_, controls, _ := c.findComparisons(d)
	s.Controls = kindsOf(controls)
	if r.learnedCutoffConfig != nil {
		s.WeekNeeds = append(s.WeekNeeds, r.learnedCutoffConfig.needsWeek)
	}
	for _, reference := range r.newReferenceServices(d) {
		if reference.unusableReason == "" {
			s.Related = append(s.Related, read.Related{Relation: picture.Relation{Service: reference.name}, Source: *reference.history.config.baseSource()})
		}
	}
	return s
}

func kindsOf(controls []queriedControl) (kinds []rules.ControlGroupKind) {
	for _, control := range controls {
		kinds = append(kinds, control.kind)
	}
	return kinds
}

func (c *Config) baseSource() *read.Source {
	s := *c.Source
	s.CanaryLabel = c.Settings.Canary.Label
	s.WeekNeeds = []func(*picture.Past) picture.Measure{c.needsWeek}
	return &s
}
