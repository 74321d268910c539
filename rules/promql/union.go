package promql

// Or returns a selector whose values and exact increases include the series of another. A series that both select counts once.
// Selectors that are derived from the result don't keep the other one.
//
// Deprecated: No built-in rule needs it any more.
func (s *Selector) Or(other *Selector) *Selector {
	return &Selector{metricName: s.metricName, matchers: s.matchers, probeMatchers: s.probeMatchers, other: other}
}

// unite joins what build returns for each selector of Or.
func (s Series) unite(build func(Series) string) string {
	if s.other == nil {
		return build(s)
	}
	return "((" + build(s) + ") or (" + build(*s.other) + "))"
}
