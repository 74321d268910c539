package plantest

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"strings"
)

type junitReport struct {
	XMLName xml.Name `xml:"testsuites"`
	junitCounts
	Suites []junitSuite `xml:"testsuite"`
}

type junitCounts struct {
	Tests    int `xml:"tests,attr"`
	Failures int `xml:"failures,attr"`
	Errors   int `xml:"errors,attr"`
}

type junitSuite struct {
	Name string `xml:"name,attr"`
	junitCounts
	Cases []junitCase `xml:"testcase"`
}

type junitCase struct {
	Name      string        `xml:"name,attr"`
	ClassName string        `xml:"classname,attr"`
	File      string        `xml:"file,attr"`
	Line      int           `xml:"line,attr,omitempty"`
	Seconds   string        `xml:"time,attr"`
	Failure   *junitProblem `xml:"failure"`
	Error     *junitProblem `xml:"error"`
}

type junitProblem struct {
	Message string `xml:"message,attr"`
	Details string `xml:",chardata"`
}

// EncodeJUnitReport returns JUnit XML with one suite for each script.
func EncodeJUnitReport(results []Result) ([]byte, error) {
	var report junitReport
	for i, r := range results {
		if i == 0 || r.File != results[i-1].File {
			report.Suites = append(report.Suites, junitSuite{Name: r.File})
		}
		suite := &report.Suites[len(report.Suites)-1]
		suite.Cases = append(suite.Cases, newJUnitCase(r))
		suite.count(r.Status)
		report.count(r.Status)
	}
	text, err := xml.MarshalIndent(report, "", "  ")
	return fmt.Appendf(nil, "%s%s\n", xml.Header, text), err
}

func newJUnitCase(r Result) junitCase {
	c := junitCase{Name: cmp.Or(r.Name, r.File), ClassName: r.File, File: r.File, Line: r.Line, Seconds: fmt.Sprintf("%.3f", r.Duration.Seconds())}
	if r.Status == StatusPassed {
		return c
	}
	problem := &junitProblem{Message: r.Details[0], Details: strings.Join(r.Details, "\n")}
	if r.Status == StatusFailed {
		c.Failure = problem
	} else {
		c.Error = problem
	}
	return c
}

func (c *junitCounts) count(status Status) {
	c.Tests++
	switch status {
	case StatusFailed:
		c.Failures++
	case StatusError:
		c.Errors++
	case StatusPassed:
	}
}
