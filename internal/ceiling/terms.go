package ceiling

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules/quantity"
)

// maxTermBytes is the length of the longest version.
const maxTermBytes = 512

// Terms say what a person accepts. Whatever is empty is taken from the finding.
type Terms struct {
	Version string `json:"version,omitempty"`
	Rule    string `json:"rule,omitempty"`
	Route   string `json:"route,omitempty"`
	UpTo    string `json:"up_to,omitempty"`
}

// ParseLabel reads "RULE CEILING" or "RULE ROUTE CEILING", such as "latency POST /export 2s".
func ParseLabel(text string) (Terms, error) {
	words := strings.Fields(text)
	if len(words) < 2 {
		return Terms{}, errors.New(`write a rule, perhaps a route, and a ceiling, such as "latency 400ms" or "latency POST /export 2s"`)
	}
	last := len(words) - 1
	t := Terms{Rule: words[0], Route: strings.Join(words[1:last], " "), UpTo: words[last]}
	return t, t.Check()
}

// Check refuses what no finding could fit.
func (t Terms) Check() error {
	if max(len(t.Version), len(t.Rule), len(t.Route), len(t.UpTo)) > maxTermBytes {
		return fmt.Errorf("version, rule, route and ceiling may have up to %d bytes each", maxTermBytes)
	}
	if t.UpTo == "" {
		return nil
	}
	_, err := t.Ceiling()
	return err
}

// Ceiling reads UpTo.
func (t Terms) Ceiling() (Ceiling, error) {
	q, err := quantity.Parse(t.UpTo)
	if err != nil || q.Value() <= 0 || q.Unit() == quantity.UnitRatio && q.Value() > 1 {
		return Ceiling{}, fmt.Errorf("%.40q is no ceiling: write an absolute value, such as 400ms, 2%% or 1.5GiB", t.UpTo)
	}
	return Ceiling{Subject: Subject{Route: t.Route}, Value: q.Value(), Unit: q.Unit()}, nil
}

// Narrow returns the part of a proposal that the terms name, with their ceiling.
func (t Terms) Narrow(proposed List) (List, error) {
	named := slices.DeleteFunc(slices.Clone(proposed), func(c Ceiling) bool { return t.Route != "" && c.Route != t.Route })
	if len(named) == 0 {
		return nil, fmt.Errorf("the finding isn't about the route %.80q: it can be accepted %s", t.Route, proposed)
	}
	if t.UpTo == "" {
		return named, nil
	}
	written, err := t.Ceiling()
	main := &named[0]
	switch {
	case err != nil:
		return nil, err
	case len(named) > 1 && main.Route != "":
		return nil, fmt.Errorf("name the route that the ceiling is for, or accept all %s", proposed)
	case written.Unit != main.Unit:
		return nil, fmt.Errorf("%s has the wrong unit: write it like %s", t.UpTo, quantity.Format(main.Value, main.Unit))
	case written.Value < main.Measured != main.IsFloor:
		return nil, fmt.Errorf("the version is beyond %s already, with %s", t.UpTo, quantity.Format(main.Measured, main.Unit))
	}
	main.Value = written.Value
	return named, nil
}
