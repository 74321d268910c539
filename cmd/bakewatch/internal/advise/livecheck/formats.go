package livecheck

import (
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
)

// GitHubAnnotation returns the workflow command that shows the finding at its line in a pull request.
func (l LocatedFinding) GitHubAnnotation() string {
	escapeData := strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A").Replace
	escapeProperty := strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", ":", "%3A", ",", "%2C").Replace
	position := "file=" + escapeProperty(filepath.ToSlash(l.File))
	if l.Line > 0 {
		position += fmt.Sprintf(",line=%d,col=%d", l.Line, l.Column)
	}
	command := map[Level]string{LevelNote: "notice", LevelWarning: "warning", LevelUnknown: "warning", LevelError: "error"}[l.Level]
	return fmt.Sprintf("::%s %s,title=bakewatch %s::%s", command, position, l.CheckName, escapeData(l.textWithoutPosition()))
}

// NewSARIFLog returns the findings in SARIF 2.1.0, to be encoded as JSON.
func NewSARIFLog(findings []LocatedFinding, bakewatchVersion string) any {
	type object = map[string]any
	checks, results := []object{}, []object{}
	var checkNames []string
	isComplete := true
	for _, l := range findings {
		if !slices.Contains(checkNames, l.CheckName) {
			checkNames, checks = append(checkNames, l.CheckName), append(checks, object{"id": l.CheckName})
		}
		address := url.URL{Path: filepath.ToSlash(l.File)}
		if filepath.IsAbs(l.File) {
			address.Scheme = "file"
		}
		location := object{"artifactLocation": object{"uri": address.String()}}
		if l.Line > 0 {
			location["region"] = object{"startLine": l.Line, "startColumn": l.Column}
		}
		level := l.Level
		if level == LevelUnknown {
			level, isComplete = LevelWarning, false
		}
		results = append(results, object{
			"ruleId": l.CheckName, "level": level, "message": object{"text": l.textWithoutPosition()}, "locations": []object{{"physicalLocation": location}},
		})
	}
	return object{
		"$schema": "https://json.schemastore.org/sarif-2.1.0.json", "version": "2.1.0",
		"runs": []object{{
			"tool":        object{"driver": object{"name": "bakewatch", "version": bakewatchVersion, "rules": checks}},
			"invocations": []object{{"executionSuccessful": isComplete}},
			"columnKind":  "unicodeCodePoints",
			"results":     results,
		}},
	}
}
