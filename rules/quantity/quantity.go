// Package quantity parses and formats numbers with a unit: "1%", "500ms", "2GiB" or 0.01.
//
// Start reading at Parse and Format.
package quantity

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// Unit is the unit of a number.
type Unit string

// The units, as in rules.Evaluation.Unit.
const (
	UnitNone    Unit = ""
	UnitRatio   Unit = "ratio"
	UnitSeconds Unit = "seconds"
	UnitBytes   Unit = "bytes"
	// UnitPerPodSecond is for rates only; Parse does not return it.
	UnitPerPodSecond Unit = "per pod-second"
	UnitPerSecond    Unit = "per second" // likewise
)

// Quantity is a finite number with a unit. The zero Quantity is not set, which differs from "0".
type Quantity struct {
	value        float64
	unit         Unit
	originalText string // for marshaling without loss
}

// unitConversion converts a number to its base unit: by a factor, or by moving the decimal point.
type unitConversion struct {
	baseUnit              Unit
	factor                float64
	decimalPointLeftShift int
}

var unitConversionBySuffix = map[string]unitConversion{
	"": {UnitNone, 1, 0}, "%": {UnitRatio, 1, 2},
	"ns": {UnitSeconds, 1, 9}, "us": {UnitSeconds, 1, 6}, "µs": {UnitSeconds, 1, 6}, "ms": {UnitSeconds, 1, 3},
	"s": {UnitSeconds, 1, 0}, "m": {UnitSeconds, 60, 0}, "h": {UnitSeconds, 3600, 0}, "d": {UnitSeconds, 86400, 0},
	"B": {UnitBytes, 1, 0}, "kB": {UnitBytes, 1e3, 0}, "KB": {UnitBytes, 1e3, 0}, "MB": {UnitBytes, 1e6, 0}, "GB": {UnitBytes, 1e9, 0}, "TB": {UnitBytes, 1e12, 0},
	"KiB": {UnitBytes, 1 << 10, 0}, "MiB": {UnitBytes, 1 << 20, 0}, "GiB": {UnitBytes, 1 << 30, 0}, "TiB": {UnitBytes, 1 << 40, 0},
}

var quantityPattern = regexp.MustCompile(`^([+-]?[0-9]*\.?[0-9]+)(?:[eE]([+-]?[0-9]+))? ?([A-Za-zµ%]*)$`)

// Parse parses a number with an optional unit.
func Parse(text string) (Quantity, error) {
	match := quantityPattern.FindStringSubmatch(text)
	if match == nil {
		return Quantity{}, fmt.Errorf("%q is not a number, or one with a unit such as 1%%, 500ms or 2GiB", text)
	}
	s, known := unitConversionBySuffix[match[3]]
	if !known {
		return Quantity{}, fmt.Errorf("unknown unit %q in %q; use %%, ms, s, m, h, d, B, KiB, MiB, GiB, kB, MB or GB", match[3], text)
	}
	number, err := parseFloatWithPointShiftedLeft(match[1], match[2], s.decimalPointLeftShift)
	if err != nil || math.IsInf(number*s.factor, 0) {
		return Quantity{}, fmt.Errorf("%q is too large", text)
	}
	return Quantity{value: number * s.factor, unit: s.baseUnit, originalText: text}, nil
}

// parseFloatWithPointShiftedLeft parses a number and moves its decimal point to the left. A division would
// round: 0.7 / 100 is less than 0.007, so that 7 of 1,000 would exceed 0.7%.
func parseFloatWithPointShiftedLeft(digits, exponent string, places int) (float64, error) {
	power := 0
	if exponent != "" {
		var err error
		if power, err = strconv.Atoi(exponent); err != nil {
			return 0, err
		}
	}
	return strconv.ParseFloat(digits+"e"+strconv.Itoa(power-places), 64)
}

// MustParse is Parse for constants. It panics on an error.
func MustParse(text string) Quantity {
	q, err := Parse(text)
	if err != nil {
		panic(err)
	}
	return q
}

// Value returns the number as a ratio (0.01 for "1%"), in seconds or in bytes.
func (q Quantity) Value() float64 { return q.value }

// Unit returns the unit.
func (q Quantity) Unit() Unit { return q.unit }

// IsZero reports whether the quantity is not set.
func (q Quantity) IsZero() bool { return q.originalText == "" }

// String returns the text that was parsed.
func (q Quantity) String() string { return q.originalText }

func (q Quantity) MarshalText() ([]byte, error) { return []byte(q.originalText), nil }

// UnmarshalText is Parse, but accepts an empty text.
func (q *Quantity) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*q = Quantity{}
		return nil
	}
	read, err := Parse(string(text))
	if err == nil {
		*q = read
	}
	return err
}

// UnmarshalJSON accepts a string or a number.
func (q *Quantity) UnmarshalJSON(data []byte) error {
	switch text := string(data); {
	case text == "null":
		return nil
	case !strings.HasPrefix(text, `"`):
		return q.UnmarshalText(data)
	}
	var text string
	if err := json.Unmarshal(data, &text); err != nil {
		return err
	}
	return q.UnmarshalText([]byte(text))
}

// UnmarshalTOML accepts a string, an integer or a float.
func (q *Quantity) UnmarshalTOML(value any) error {
	switch v := value.(type) {
	case string:
		read, err := Parse(v)
		if err == nil {
			*q = read
		}
		return err
	case int64:
		return q.UnmarshalText(strconv.AppendInt(nil, v, 10))
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return fmt.Errorf("%v is not allowed", v)
		}
		return q.UnmarshalText(strconv.AppendFloat(nil, v, 'g', -1, 64))
	}
	return fmt.Errorf("this must be a number or a string such as \"1%%\", not %T", value)
}
