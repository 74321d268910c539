package ownsigns

import "slices"

// glance is a short view of all counters, which says what deserves a closer one.
type glance struct {
	table
	failures []counter // that no rule judges
	raised   []counter // the most raised of them, in that order
}

func (t *Tracker) glanceAt(rows grid) (g glance, err error) {
	g.table, err = t.source.scan(rows)
	if err != nil {
		return g, err
	}
	judged, requests := listJudged(t.Plan)
	g.failures = slices.DeleteFunc(g.listFailures(), func(c counter) bool { return slices.Contains(judged, c.metric) })
	if !slices.ContainsFunc(g.failures, func(c counter) bool { return g.total(c).Sum > 0 }) {
		return g, nil
	}
	if t.before == nil {
		t.before, err = readBefore(t.source, t.Config, requests)
	}
	if err != nil || !t.before.isKnown {
		return g, err
	}
	rises := findRises(g.failures, func(c counter) rise {
		now, usual := g.total(c), t.before.rates[c]
		if now.Mean() <= leastFactor*usual {
			return rise{}
		}
		return rise{counter: c, excess: t.before.scale.Rise(now, usual)}
	})
	for _, r := range rises[:min(len(rises), maxFamilies*maxFamily)] {
		g.raised = append(g.raised, r.counter)
	}
	return g, nil
}
