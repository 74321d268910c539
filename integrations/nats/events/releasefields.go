package events

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	maxRisks             = 16
	maxChanges           = 100
	maxLoadTestQuantiles = 16
)

var digestConstraint = textConstraint{regexp.MustCompile(`^(sha256:)?[0-9a-f]{64}$`).MatchString, 71, "write the report's SHA-256 in hexadecimal"}

// releaseFieldReaders read the fields that describe a release. Tools use the same common words for other things,
// so an invalid value doesn't leave a deployment unwatched: it stays among the unknown fields.
var releaseFieldReaders = map[string]func(fieldReader, *rules.Deployment){
	"goal":  func(f fieldReader, d *rules.Deployment) { d.Goal = f.readText("goal", longLineConstraint) },
	"owner": func(f fieldReader, d *rules.Deployment) { d.ReleaseOwner = f.readPerson("owner") },
	"risks": func(f fieldReader, d *rules.Deployment) { d.Risks = f.readLines("risks", maxRisks, longLineConstraint) },
	"changes": func(f fieldReader, d *rules.Deployment) {
		d.Changes = f.readLines("changes", maxChanges, mediumLineConstraint)
	},
	"instructions": readInstructions,
	"evidence":     readEvidence,
}

func readReleaseFields(f fieldReader, d *rules.Deployment) {
	for key, raw := range f.unreadFields {
		if releaseFieldReaders[key] == nil {
			continue
		}
		if described, err := withReleaseField(*d, key, raw); err == nil {
			*d = described
			delete(f.unreadFields, key)
		}
	}
}

func withReleaseField(d rules.Deployment, key string, raw json.RawMessage) (rules.Deployment, error) {
	f := newFieldReader(map[string]json.RawMessage{key: raw})
	releaseFieldReaders[key](f, &d)
	return d, f.firstError()
}

// CheckReleaseFields returns an *InvalidEventError if reading ignored the goal, owner, risks, changes, instructions or
// evidence because of its value. It is for requests, whose sender waits for an answer.
func CheckReleaseFields(d rules.Deployment) error {
	for _, key := range slices.Sorted(maps.Keys(releaseFieldReaders)) {
		if raw := d.UnknownFieldsByName[key]; raw != nil {
			if _, err := withReleaseField(d, key, raw); err != nil {
				return err
			}
		}
	}
	return nil
}

func readInstructions(f fieldReader, d *rules.Deployment) {
	d.InstructionsByAudience = f.readStringMap("instructions", 2, multilineConstraint)
	for _, audience := range slices.Sorted(maps.Keys(d.InstructionsByAudience)) {
		if audience != rules.AudienceInternal && audience != rules.AudienceUsers {
			f.recordFirstError("instructions", "use internal or users", "%s is not an audience", quoteValue(audience))
		}
	}
}

func readEvidence(f fieldReader, d *rules.Deployment) {
	var objects []map[string]json.RawMessage
	if !f.takeAndDecodeField("evidence", "a list of objects", &objects) {
		return
	}
	if len(objects) > rules.MaxTestResultsPerEvent {
		f.recordFirstError("evidence", "", "has %d entries, but only %d are allowed", len(objects), rules.MaxTestResultsPerEvent)
		return
	}
	for i, object := range objects {
		prefix := fmt.Sprintf("evidence.%d.", i)
		element := fieldReader{unreadFields: map[string]json.RawMessage{}, sharedFirstError: f.sharedFirstError}
		for key, raw := range object {
			element.unreadFields[prefix+key] = raw
		}
		d.Evidence = append(d.Evidence, readTestResult(element, prefix, d.Version))
	}
}

// readTestResult reads the fields whose keys begin with prefix.
func readTestResult(f fieldReader, prefix, version string) rules.TestResult {
	kinds := rules.TestKind("").ValidValues()
	r := rules.TestResult{
		Kind:     rules.TestKind(readEnum(f, prefix+"kind", kinds)),
		Name:     f.readText(prefix+"name", shortLineConstraint),
		Summary:  f.readText(prefix+"summary", longLineConstraint),
		Link:     f.readText(prefix+"link", webLinkConstraint),
		Digest:   f.readText(prefix+"digest", digestConstraint),
		TestedAt: dropAbsurdTime(f.readTime(prefix + "tested_at")),
		LoadTest: readLoadTest(f, prefix+"load_test"),
		Findings: readFindings(f, prefix+"findings"),
		Contents: readContents(f, prefix+"contents"),
	}
	r.Digest = r.Digest[max(0, len(r.Digest)-64):] // without "sha256:", so that digests can be compared
	if r.Kind == "" {
		f.recordFirstError(prefix+"kind", "use "+rules.JoinOr(kinds), "missing")
	}
	if !f.takeAndDecodeField(prefix+"passed", "true or false", &r.HasPassed) {
		f.recordFirstError(prefix+"passed", "write true or false", "missing")
	}
	f.takeAndDecodeField(prefix+"repeatable", "true or false", &r.IsRepeatable)
	f.takeAndDecodeField(prefix+"incomplete", "true or false", &r.IsIncomplete)
	if tested := f.readText(prefix+"version", versionConstraint); tested != "" && !rules.IsSameVersion(tested, version) {
		f.recordFirstError(prefix+"version", "test "+quoteValue(version), "the result is for %s", quoteValue(tested))
	}
	return r
}

func readLoadTest(f fieldReader, key string) *rules.LoadTestSummary {
	var summary rules.LoadTestSummary
	if !f.takeAndDecodeField(key, "an object with requests, errors and slowest", &summary) {
		return nil
	}
	if err := summary.SortAndCheck(); err != nil {
		f.recordFirstError(key, "", "%v", err)
	}
	if n := len(summary.LatencyQuantiles); n > maxLoadTestQuantiles {
		f.recordFirstError(key, "", "has %d quantiles, but only %d are allowed", n, maxLoadTestQuantiles)
	}
	summary.File, summary.IsReported = "", false
	return &summary
}
