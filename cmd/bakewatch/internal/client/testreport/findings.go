package testreport

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// maxIDBytes is for all scans of one command.
const maxIDBytes = 8 << 10

// finding has the words of its package and its layer, as far as they are known.
type finding struct{ id, words string }

func (s *scan) addFinding(severity Severity, id string, in place) {
	s.findings[severity] = append(s.findings[severity], finding{shortenID(id), in.words()})
	s.contents.addVulnerable(in)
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
	for severity, findings := range s.findings {
		if len(findings) > 0 {
			all[Severity(severity).String()] = nameFindings(findings)
		}
	}
	return &all
}

func nameFindings(findings []finding) rules.Findings {
	named := rules.Findings{Count: len(findings)}
	if len(findings) > rules.MaxFindingIDs || slices.ContainsFunc(findings, func(f finding) bool { return f.id == "" }) {
		return named
	}
	hasPackages := slices.ContainsFunc(findings, func(f finding) bool { return f.words != "" })
	inOrder := func(a, b finding) int { return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.words, b.words)) }
	for _, f := range slices.SortedFunc(slices.Values(findings), inOrder) {
		named.IDs = append(named.IDs, f.id)
		if hasPackages {
			named.Packages = append(named.Packages, f.words)
		}
	}
	return named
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
