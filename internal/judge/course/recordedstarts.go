package course

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// RecordedStarts are the first minutes of the last releases, oldest first.
type RecordedStarts []rules.StartupRecord

// CleanInARow counts the last releases that started clean. It stays 0 while a cold start is remembered.
func (rs RecordedStarts) CleanInARow() int {
	if len(rs) == 0 {
		return 0
	}
	return rs[len(rs)-1].CleanInARow
}

// HasColdStart reports whether one of them had more bad requests than usual.
func (rs RecordedStarts) HasColdStart() bool {
	return slices.ContainsFunc(rs, func(r rules.StartupRecord) bool { return r.ColdSharesByMinute != nil })
}

// IsAllClean is also false if one of them only followed a cold start or a false alarm.
func (rs RecordedStarts) IsAllClean() bool {
	return !slices.ContainsFunc(rs, func(r rules.StartupRecord) bool { return r.CleanInARow == 0 })
}

// ColdShareAt returns the largest share of bad requests that any had at this age, give or take a minute.
func (rs RecordedStarts) ColdShareAt(age time.Duration) (largest float64) {
	minute := int(age / time.Minute)
	for _, r := range rs {
		end := min(minute+2, len(r.ColdSharesByMinute))
		for i := max(0, minute-1); i < end; i++ {
			largest = max(largest, r.ColdSharesByMinute[i])
		}
	}
	return largest
}
