package incidents

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/userfile"
)

const (
	minUnixSeconds = 0            // 1970
	maxUnixSeconds = 253402300800 // 10000
)

// ParseUnixOrRFC3339Time reads Unix seconds, which can have a fraction, or a time with a zone.
func ParseUnixOrRFC3339Time(s string) (time.Time, error) {
	if s == "" {
		return time.Time{}, errors.New("missing")
	}
	seconds, err := strconv.ParseFloat(s, 64)
	if err != nil {
		t, ok := userfile.ParseTime(s)
		if !ok {
			if _, ok := userfile.ParseTime(s + "Z"); ok {
				return time.Time{}, fmt.Errorf(`%q has no time zone (a CSV header can give it, as in "time (UTC)")`, s)
			}
		}
		if !ok || t.Unix() < minUnixSeconds || t.Unix() >= maxUnixSeconds {
			return time.Time{}, fmt.Errorf("%q isn't a time", s)
		}
		return t.UTC(), nil
	}
	switch {
	case !(seconds >= minUnixSeconds) || seconds >= 1000*maxUnixSeconds:
		return time.Time{}, fmt.Errorf("%q isn't a time", s)
	case seconds > 40_000 && seconds < 60_000 && seconds != math.Floor(seconds), strings.Contains(s, "E+") && len(s) < 15:
		return time.Time{}, fmt.Errorf("%q is a spreadsheet's day number, or was rounded by one", s)
	case seconds >= 1e11: // the year 5138
		return time.Time{}, fmt.Errorf("%q is in milliseconds, not seconds", s)
	}
	whole, part := math.Modf(seconds)
	return time.Unix(int64(whole), int64(math.Round(part*1e3))*int64(time.Millisecond)).UTC(), nil
}
