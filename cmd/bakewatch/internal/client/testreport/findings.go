package testreport

import (
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// maxIDBytes is for all scans of one command.
const maxIDBytes = 8 << 10

func (s *scan) addFinding(severity Severity, id string) {
	s.idsBySeverity[severity] = append(s.idsBySeverity[severity], shortenID(id))
}

// shortenID keeps long IDs apart by their hash.
func shortenID(id string) string {
	const hashLength = 8
	plain := strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return -1
		}
		return r
	}, id)
	if plain == id && len(id) <= rules.MaxFindingIDBytes {
		return id
	}
	return plain[:min(len(plain), rules.MaxFindingIDBytes-hashLength-1)] + "~" + hashToHex([]byte(id))[:hashLength]
}

func (s scan) listFindings() *rules.ScanFindings {
	all := rules.ScanFindings{}
	for severity, ids := range s.idsBySeverity {
		found := rules.Findings{Count: len(ids)}
		if len(ids) <= rules.MaxFindingIDs && !slices.Contains(ids, "") {
			found.IDs = slices.Sorted(slices.Values(ids))
		}
		if found.Count > 0 {
			all[Severity(severity).String()] = found
		}
	}
	return &all
}

// limitFindingIDs keeps the IDs of the worst severities that fit.
func limitFindingIDs(results []rules.TestResult) {
	count, size := 0, 0
	for _, severity := range rules.ScanSeverities() {
		for _, r := range results {
			found := valueOf(r.Findings)[severity]
			count, size = count+len(found.IDs), size+len(strings.Join(found.IDs, `","`))
			if found.Count > 0 && (count > rules.MaxFindingIDs || size > maxIDBytes) {
				(*r.Findings)[severity] = rules.Findings{Count: found.Count}
			}
		}
	}
}
