package served

import (
	"slices"
	"time"
)

const maxSightings = 8

// Sightings are an executor's answers about one lane, oldest first. They are a value.
type Sightings []sighting

// sighting is a run of equal answers.
type sighting struct {
	version     string
	first, last time.Time
}

// With adds an answer.
func (s Sightings) With(version string, at time.Time) Sightings {
	s = slices.Clone(s)
	if n := len(s); n > 0 && s[n-1].version == version {
		s[n-1].last = at
		return s
	}
	return append(s[max(0, len(s)+1-maxSightings):], sighting{version, at, at})
}

// versionAt returns "" between two different answers. The very first answer also stands for the time before it.
func (s Sightings) versionAt(at time.Time) string {
	for i, seen := range s {
		if !at.After(seen.last) && (!at.Before(seen.first) || i == 0 && len(s) < maxSightings) {
			return seen.version
		}
	}
	return ""
}
