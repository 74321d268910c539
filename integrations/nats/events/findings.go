package events

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	maxFindingCount = 1_000_000
	// maxContentsBytes is a quarter of what a candidate may hold.
	maxContentsBytes = 8 << 10
)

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
		case len(found.Packages) > 0 && len(found.Packages) != len(found.IDs):
			f.recordFirstError(key, "give one for each id, or none", "%s has %d packages for %d ids", severity, len(found.Packages), len(found.IDs))
		case slices.ContainsFunc(found.Packages, isInvalidPackage):
			f.recordFirstError(key, "", "a package of %s must be at most %d bytes of printable text", severity, rules.MaxFindingIDBytes)
		}
	}
	return &all
}

func readContents(f fieldReader, key string) (words string) {
	f.takeAndDecodeField(key, "a string", &words)
	if len(words) > maxContentsBytes {
		f.recordFirstError(key, "list only the layers, or leave it out", "is longer than %d bytes", maxContentsBytes)
	}
	return words
}

// isInvalidPackage allows "" for a finding that has none, such as a secret.
func isInvalidPackage(words string) bool { return words != "" && isInvalidFindingID(words) }

func isInvalidFindingID(id string) bool {
	return id == "" || len(id) > rules.MaxFindingIDBytes || strings.ContainsFunc(id, func(r rune) bool { return !unicode.IsPrint(r) })
}
