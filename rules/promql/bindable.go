package promql

import "slices"

// CheckBindable returns the error of BindTemplate, without the cost of its text.
func CheckBindable(template string, values map[string]string) error {
	t, err := sharedTemplateCache.getOrParse(template)
	if err != nil {
		return err
	}
	for i, s := range t.placeholderMatchers {
		m := s.originalMatcher
		if slices.ContainsFunc(t.placeholderMatchers[:i], func(earlier placeholderMatcher) bool {
			return earlier.originalMatcher.Type == m.Type && earlier.originalMatcher.Value == m.Value
		}) {
			continue // most selectors of a query have the same matchers
		}
		if _, err := BindMatcherPlaceholders(m, values); err != nil {
			return err
		}
	}
	return nil
}
