package quantity

import (
	"math"
	"strconv"
	"strings"
)

// limitDigits are enough for 99.9999%.
const limitDigits = 6

// FormatLimit is Format for a number that a person has written, so it doesn't turn 0.999 into 1.
func FormatLimit(value float64, unit Unit) string {
	number, suffix := value, ""
	if unit == UnitRatio {
		number, suffix = 100*value, "%"
	}
	text := strconv.FormatFloat(number, 'g', limitDigits, 64)
	written, _ := strconv.ParseFloat(text, 64)
	isPlain := (unit == UnitNone || unit == UnitRatio) && strings.Contains(text, ".") && !strings.Contains(text, "e")
	if isPlain && math.Abs(written/number-1) < 1e-12 {
		return text + suffix
	}
	return Format(value, unit)
}

// FormatBeside is Format with more digits if the value would otherwise look like its limit.
func FormatBeside(value, limit float64, unit Unit) string {
	if text := Format(value, unit); text != Format(limit, unit) {
		return text
	}
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(value, 'g', limitDigits, 64), 64)
	return FormatLimit(rounded, unit)
}
