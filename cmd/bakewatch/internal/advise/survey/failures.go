package survey

import (
	"maps"
	"slices"
	"strings"
)

// maxFailureCounters keeps a plan short, because each needs a rule.
const maxFailureCounters = 3

// countsFailures goes by the name alone.
func countsFailures(name string) bool {
	return splitWords(name).has(shapes.Words.Failures) && countsEvents(name)
}

// countsRefusals is true for a counter of work that was never begun. The counter of the work usually leaves that out.
func countsRefusals(metric string) bool { return splitWords(metric).has(shapes.Words.Refusals) }

// failureCounters has their names by their subjects' stem.
type failureCounters map[string][]string

func (v *inventory) listFailureCounters() failureCounters {
	all := failureCounters{}
	for _, name := range filter(slices.Sorted(maps.Keys(v.counters)), countsFailures) {
		name = strings.Replace(name, "_4xx_", "_5xx_", 1) // that counter may appear only with the first server error
		stem := splitWords(name).stem()
		all[stem] = append(all[stem], name)
	}
	return all
}

// of returns the failures of what a counter counts, the plainest first. Their names may say more about the work, as in
// commands_failed_calls_total beside commands_total. Only if there are no such, they may say less, as in errors_total.
func (all failureCounters) of(requests string) []string {
	counted := splitWords(requests)
	related := all[counted.stem()]
	found := filter(related, func(name string) bool { return splitWords(name).coversSubject(counted) })
	if len(found) == 0 {
		found = filter(related, func(name string) bool { return counted.coversSubject(splitWords(name)) })
	}
	if own := filter(found, func(name string) bool { return slices.Contains(splitWords(name), "5xx") }); len(own) > 0 {
		return own[:1] // the others include the clients' mistakes
	}
	found = slices.Concat(filter(found, func(name string) bool { return !countsRefusals(name) }), filter(found, countsRefusals))
	return found[:min(len(found), maxFailureCounters)]
}
