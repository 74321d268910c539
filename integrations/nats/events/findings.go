package events

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/bakewatch/bakewatch/rules"
)

const maxFindingCount = 1_000_000

func readFindings(f fieldReader, key string) *rules.ScanFindings {
	var all rules.ScanFindings
	if !f.takeAndDecodeField(key, "an object with a count and ids for each severity", &all) || all == nil {
		return nil
	}
	idCount := 0
	for _, severity := range slices.Sorted(maps.Keys(all)) {
		found := all[severity]
		switch idCount += len(found.IDs); {
		case !slices.Contains(rules.ScanSeverities(), severity):
			f.recordFirstError(key, "use "+rules.JoinOr(rules.ScanSeverities()), "%s is not a severity", quoteValue(severity))
		case found.Count < 0 || found.Count > maxFindingCount:
			f.recordFirstError(key, "", "the count of %s must be from 0 to %d", severity, maxFindingCount)
		case len(found.IDs) > 0 && len(found.IDs) != found.Count:
			f.recordFirstError(key, "give one for each finding, or none", "%s has %d ids for %d findings", severity, len(found.IDs), found.Count)
		case idCount > rules.MaxFindingIDs:
			f.recordFirstError(key, "leave out those of lower severities", "has more than %d ids", rules.MaxFindingIDs)
		case slices.ContainsFunc(found.IDs, isInvalidFindingID):
			f.recordFirstError(key, "", "an id of %s must be 1 to %d bytes of printable text", severity, rules.MaxFindingIDBytes)
		}
	}
	return &all
}

func isInvalidFindingID(id string) bool {
	return id == "" || len(id) > rules.MaxFindingIDBytes || strings.ContainsFunc(id, func(r rune) bool { return !unicode.IsPrint(r) })
}
