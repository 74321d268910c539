package testreport

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const maxXMLDepth = 100

// junitTotals adds up JUnit reports. They are read as a stream, because most of a report is output that nothing needs.
type junitTotals struct {
	tests, failed, skipped int
	// hasFailedSuite is for failures outside of test cases, such as in a suite's setup.
	hasFailedSuite       bool
	firstFailure         string
	suiteName, className string // the first in the alphabet, because tests may run in any order
	testedAt             time.Time
}

// junitCase is the test case that is being read.
type junitCase struct {
	name                 string
	hasFailed, isSkipped bool
}

func (j *junitTotals) addReport(text []byte) error {
	if bytes.Count(text, []byte("=")) > 2*maxValues { // attributes
		return newTooLargeError("has too many values")
	}
	decoder := xml.NewDecoder(bytes.NewReader(replaceInvalidXMLCharacters(text)))
	decoder.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // only ASCII decides the result
	var open *junitCase
	for depth, hasRoot := 0, false; ; {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) && hasRoot {
			return nil
		}
		if err != nil {
			return fmt.Errorf("the report is cut off or is not valid XML: %w", err)
		}
		switch t := token.(type) {
		case xml.Directive:
			if bytes.Contains(t, []byte("ENTITY")) {
				return errors.New("the report defines XML entities, which JUnit reports don't")
			}
		case xml.StartElement:
			if depth == 0 && t.Name.Local != "testsuites" && t.Name.Local != "testsuite" {
				return errUnknownFormat
			}
			if depth, hasRoot = depth+1, true; depth > maxXMLDepth {
				return fmt.Errorf("the report is nested deeper than %d elements", maxXMLDepth)
			}
			open = j.addElement(t, open)
		case xml.EndElement:
			if depth--; t.Name.Local == "testcase" && open != nil {
				j.addCase(*open)
				open = nil
			}
		}
	}
}

// replaceInvalidXMLCharacters allows for tests that print colors or binary data.
func replaceInvalidXMLCharacters(text []byte) []byte {
	return bytes.Map(func(r rune) rune {
		if r < ' ' && r != '\n' || r >= 0xfffd && r <= 0xffff {
			return ' '
		}
		return r
	}, text)
}

// addElement returns the test case that is open afterwards.
func (j *junitTotals) addElement(e xml.StartElement, open *junitCase) *junitCase {
	switch name := e.Name.Local; {
	case name == "testsuite", name == "testsuites":
		j.addSuite(e)
	case name == "testcase" && open == nil:
		j.className = firstInOrder(j.className, findAttribute(e, "classname"))
		status := findAttribute(e, "status") // of GoogleTest, CTest and Ginkgo
		return &junitCase{name: findAttribute(e, "name"), hasFailed: status == "fail" || status == "failed", isSkipped: status == "notrun" || status == "disabled"}
	case (name == "failure" || name == "error") && open == nil:
		j.hasFailedSuite = true
	case name == "failure", name == "error":
		open.hasFailed = true
	case name == "skipped" && open != nil:
		open.isSkipped = true
	}
	return open
}

func (j *junitTotals) addSuite(e xml.StartElement) {
	at := parseTime(findAttribute(e, "timestamp"))
	if name := trimTimeOfRun(findAttribute(e, "name"), at); e.Name.Local == "testsuite" && name != "pytest" { // pytest gives all suites that name
		j.suiteName = firstInOrder(j.suiteName, name)
	}
	for _, key := range []string{"failures", "errors"} {
		if count, _ := strconv.ParseFloat(findAttribute(e, key), 64); count > 0 {
			j.hasFailedSuite = true
		}
	}
	if at.After(j.testedAt) {
		j.testedAt = at
	}
}

var timeSuffix = regexp.MustCompile(`[-_. ]+[(\[]?(20\d\d-?\d\d-?\d\d)[-_T ]?\d\d[-:]?\d\d[-:]?\d\d(\.\d+)?(Z|[-+]\d\d:?\d\d)?[)\]]?$`)

// trimTimeOfRun gives each run of a suite the same name, although runners like Python's xmlrunner append the time.
// A time of another day, such as that of a migration, tells suites apart.
func trimTimeOfRun(name string, ranAt time.Time) string {
	match := timeSuffix.FindStringSubmatch(name[max(0, len(name)-64):])
	if match == nil {
		return name
	}
	day, err := time.Parse("20060102", strings.ReplaceAll(match[1], "-", ""))
	if err != nil || !ranAt.IsZero() && ranAt.Sub(day).Abs() > 48*time.Hour {
		return name
	}
	return strings.TrimSuffix(name, match[0])
}

func (j *junitTotals) addCase(c junitCase) {
	switch j.tests++; {
	case c.hasFailed:
		j.failed, j.firstFailure = j.failed+1, cmp.Or(j.firstFailure, c.name)
	case c.isSkipped:
		j.skipped++
	}
}

func (j *junitTotals) toResult(digest string) rules.TestResult {
	r := rules.TestResult{Kind: rules.TestFunctional, Name: cmp.Or(j.suiteName, j.className, "JUnit"), Digest: digest, TestedAt: j.testedAt}
	r.Summary = fmt.Sprintf("%s, %s failed", quantity.FormatCountWithNoun(float64(j.tests), "tests"), quantity.FormatNumber(float64(j.failed)))
	if j.skipped > 0 {
		r.Summary += ", " + quantity.FormatNumber(float64(j.skipped)) + " skipped"
	}
	switch {
	case j.failed > 0:
		r.Summary += ", first " + cmp.Or(toShortLine(j.firstFailure, 100), "one without a name")
	case j.hasFailedSuite:
		r.Summary += ", but a suite reports failures"
	case j.tests == j.skipped:
		r.Summary, r.IsIncomplete = r.Summary+", none ran", true
	default:
		r.HasPassed = true
	}
	return r
}

func findAttribute(e xml.StartElement, name string) string {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// parseTime assumes UTC if there is no time zone, as in most JUnit reports. Only times of the same test are compared.
func parseTime(text string) time.Time {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		at, err = time.Parse(time.RFC3339, text+"Z")
	}
	if err != nil || at.Year() <= 1970 || at.Year() >= 9999 {
		return time.Time{}
	}
	return at.UTC()
}
