package compare

import (
	"cmp"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/lessons"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// events are those of one arm in one period: a part of the picture, or the results of the rule's own queries.
type events struct {
	counts  *picture.Counts
	results []rules.QueryResult
	err     error
}

func (c *Config) eventsOf(t *picture.Traffic) events {
	return events{counts: &t.Counts, err: t.Err(c.measure())}
}

func (e events) observe(c *Config, cutoff float64) (threshold.Observation, error) {
	if err := cmp.Or(e.err, lessons.FirstError(e.results)); err != nil {
		return threshold.Observation{}, err
	}
	if e.counts != nil {
		return c.Observe(e.counts, cutoff)
	}
	return c.ReadResults(e.results, cutoff)
}

// isCoarser reports whether a control's slow requests begin at a higher edge, which would make the version look worse.
func (e *evidence) isCoarser(control, version events) bool {
	if control.counts == nil || version.counts == nil || !e.measure().IsOfDurations() {
		return false
	}
	cutoff := e.focusAt(e.history.cutoff).Edge
	ofControl, ofVersion := control.counts.Durations.Buckets.EdgeFrom(cutoff), version.counts.Durations.Buckets.EdgeFrom(cutoff)
	return ofControl > ofVersion && !picture.IsSameEdge(ofControl, ofVersion)
}

// armsOf returns the events of the version, of each control, and of each reference service.
func (e *evidence) armsOf(step *picture.Step) []events {
	arms := append(make([]events, 0, e.armCount()), e.eventsOf(&step.Version))
	for _, control := range e.controls {
		arms = append(arms, e.eventsOf(step.Control(control.kind)))
	}
	for _, s := range e.referenceServices {
		related := step.Related[picture.Relation{Service: s.name}]
		if related == nil || s.unusableReason != "" {
			arms = append(arms, events{})
		} else {
			arms = append(arms, s.history.config.eventsOf(&related.Whole))
		}
	}
	return arms
}
