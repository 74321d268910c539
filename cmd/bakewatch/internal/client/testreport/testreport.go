// Package testreport summarizes the reports of test tools as evidence: JUnit XML, k6, JMeter, SARIF, Trivy and Grype.
// It never calls a report passed that shows no test. Start at Summarize.
package testreport

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

// These limit the memory. A decoded value takes many times the bytes of its text.
const (
	maxReportBytes = 32 << 20
	maxValues      = 1_000_000
	maxJSONObjects = 250_000
)

// Options say what the reports must be about, and what passes.
type Options struct {
	Release rules.Deployment // its service, version, artifact and commit
	// FailingSeverity is the lowest severity that fails a scan.
	FailingSeverity Severity
	// MaxErrorRatio applies to load tests without thresholds.
	MaxErrorRatio float64
}

// File is a report that is opened when it is its turn.
type File struct {
	Name string
	Open func() (io.ReadCloser, error)
}

// Summarize returns a result for each file, but only one for all JUnit files, because many tools write one for each class.
func Summarize(files []File, o Options) (results []rules.TestResult, err error) {
	var junit junitTotals
	var junitDigests []string
	for _, file := range files {
		text, digest, err := readReport(file)
		switch {
		case err != nil:
		case text[0] == '<':
			err, junitDigests = junit.addReport(text), append(junitDigests, digest)
		default:
			var result rules.TestResult
			result, err = summarizeJSON(text, o)
			result.Digest = digest
			results = append(results, result)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name, err)
		}
	}
	if len(junitDigests) > 0 {
		results = append(results, junit.toResult(combineDigests(junitDigests)))
	}
	for i, r := range results {
		results[i].Name, results[i].Summary = toShortLine(r.Name, 120), toShortLine(r.Summary, 512)
	}
	limitFindingIDs(results)
	limitContents(results)
	return results, nil
}

// readReport returns the text without surrounding space, and the file's SHA-256.
func readReport(file File) (text []byte, digest string, err error) {
	reader, err := file.Open()
	if err != nil {
		return nil, "", err
	}
	defer reader.Close()
	if text, err = io.ReadAll(io.LimitReader(reader, maxReportBytes+1)); err != nil {
		return nil, "", err
	}
	if len(text) > maxReportBytes {
		return nil, "", newTooLargeError(fmt.Sprintf("is larger than %d MiB", maxReportBytes>>20))
	}
	digest = hashToHex(text)
	if text = bytes.TrimSpace(userfile.Decode(text)); len(text) == 0 {
		return nil, "", errors.New("the report is empty; check that the tests ran")
	}
	return text, digest, nil
}

func newTooLargeError(problem string) error {
	return fmt.Errorf("the report %s; let the tool leave out logs and minor findings, or state the result with --kind and --passed", problem)
}

var errUnknownFormat = errors.New("the format is unknown; use JUnit XML, SARIF, a summary of k6, JMeter's statistics.json, or the JSON of Trivy or Grype")

// jsonFormats are recognized by keys at the top.
var jsonFormats = []struct {
	keys      []string
	summarize func([]byte, Options) (rules.TestResult, error)
}{
	{[]string{"Total"}, summarizeJMeter}, // first, because its other keys can have any name
	{[]string{"총계"}, summarizeJMeter},
	{[]string{"runs", "version"}, summarizeSARIF},
	{[]string{"SchemaVersion", "ArtifactName"}, summarizeTrivy},
	{[]string{"matches"}, summarizeGrype},
	{[]string{"metrics"}, summarizeK6},
	{[]string{"config", "metadata", "results"}, summarizeK6Results},
}

// ignoredValue decodes any JSON value without keeping it.
type ignoredValue struct{}

func (*ignoredValue) UnmarshalJSON([]byte) error { return nil }

func summarizeJSON(text []byte, o Options) (rules.TestResult, error) {
	if text[0] != '{' {
		return rules.TestResult{}, errUnknownFormat
	}
	if bytes.Count(text, []byte(",")) > maxValues || bytes.Count(text, []byte("{")) > maxJSONObjects {
		return rules.TestResult{}, newTooLargeError("has too many values")
	}
	var top map[string]ignoredValue
	if err := json.Unmarshal(text, &top); err != nil {
		return rules.TestResult{}, fmt.Errorf("the report is cut off or is not valid JSON: %w", err)
	}
	for _, format := range jsonFormats {
		if !slices.ContainsFunc(format.keys, func(key string) bool { _, has := top[key]; return !has }) {
			return format.summarize(text, o)
		}
	}
	return rules.TestResult{}, errUnknownFormat
}

func hashToHex(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

func combineDigests(digests []string) string {
	if len(digests) == 1 {
		return digests[0]
	}
	return hashToHex([]byte(strings.Join(slices.Sorted(slices.Values(digests)), "\n")))
}

func toShortLine(text string, limit int) string {
	return actions.TruncateText(actions.ToPrintableSingleLine(text[:min(len(text), 4*limit+4)]), limit)
}

// firstInOrder returns the name that sorts first, unless it is empty.
func firstInOrder(a, b string) string { return min(cmp.Or(a, b), cmp.Or(b, a)) }
