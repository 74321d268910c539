package quantity

import (
	"math"
	"strconv"
	"strings"
)

// Format writes a value for people: "4.1%", "512ms", "2.1GiB", "0.5 per pod-hour".
func Format(value float64, unit Unit) string {
	if math.Abs(value) >= math.MaxFloat64 {
		return FormatNumber(value)
	}
	switch unit {
	case UnitRatio:
		return FormatNumber(value*100) + "%"
	case UnitSeconds:
		return formatSeconds(value)
	case UnitBytes:
		return formatBytes(value)
	case UnitPerPodSecond:
		return FormatNumber(value*3600) + " per pod-hour"
	case UnitPerSecond:
		return FormatNumber(value) + " a second"
	case UnitNone:
	}
	return FormatNumber(value)
}

// FormatNumber writes a number for people: "4,042", "7.4", "0.25". Fractions keep two or three
// significant digits. math.MaxFloat64 stands for infinity, which JSON doesn't have.
func FormatNumber(value float64) string {
	size := math.Abs(value)
	switch {
	case value >= math.MaxFloat64:
		return "infinity"
	case size >= math.MaxFloat64:
		return "-infinity"
	}
	if size >= 1e15 || size > 0 && size < 1e-6 {
		return strconv.FormatFloat(value, 'g', 2, 64)
	}
	if value >= 0 && value < 1000 && value == math.Trunc(value) {
		return strconv.Itoa(int(value)) // the usual case
	}
	decimals := 0
	switch isExact := math.Abs(math.Round(size*100)-size*100) < 1e-9; {
	case size >= 100 || size == 0:
	case size >= 10:
		decimals = 1
	case size >= 1 && isExact: // such as a limit of 1.25
		decimals = 2
	default:
		decimals = 1 - int(math.Floor(math.Log10(size)))
	}
	whole, fraction, _ := strings.Cut(strconv.FormatFloat(size, 'f', decimals, 64), ".")
	for i := len(whole) - 3; i > 0; i -= 3 {
		whole = whole[:i] + "," + whole[i:]
	}
	if fraction = strings.TrimRight(fraction, "0"); fraction != "" {
		whole += "." + fraction
	}
	if value < 0 && whole != "0" {
		return "-" + whole
	}
	return whole
}

// FormatCountWithNoun writes a count with its noun, given in the plural: "1 restart", "1,400 restarts".
func FormatCountWithNoun(count float64, nouns string) string {
	text := FormatNumber(count)
	if text == "1" {
		nouns = strings.TrimSuffix(nouns, "s")
	}
	return text + " " + nouns
}

func formatSeconds(value float64) string {
	switch size := math.Abs(value); {
	case size >= 3600:
		return FormatNumber(value/3600) + "h"
	case size >= 120:
		return FormatNumber(value/60) + "m"
	case size >= 1 || size == 0:
		return FormatNumber(value) + "s"
	}
	return FormatNumber(value*1000) + "ms"
}

func formatBytes(value float64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	i := 0
	for ; math.Abs(value) >= 1024 && i < len(units)-1; i++ {
		value /= 1024
	}
	return FormatNumber(value) + units[i]
}
