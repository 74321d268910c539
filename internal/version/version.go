// Package version names the builds of Bakewatch itself. Start at Release.
package version

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/semver"
)

// Release is the release that this source is, or leads to. All else takes its version from here.
// After you change it, go test ./cmd/bakewatch/internal/repotest -run ReleasesVersion -update copies it into the chart and the templates.
const Release = "0.7.0"

// IsReleased is true only in the commit of Release. Unlike a Git tag, it reaches every clone.
const IsReleased = false

// Unidentified is the version of a development build that doesn't know its commit.
const Unidentified = Release + "-dev"

const shortRevisionLength = 8

// Commit is the source of a build.
type Commit struct {
	Revision   string // empty: unknown
	Time       time.Time
	IsReleased bool // it is the commit of Release
	IsModified bool // files differ from it
}

// Version is Release only for the released commit without changes. Other commits get names that sort by their time,
// between the releases around them. All are valid for packages, charts and images.
func (c Commit) Version() string {
	if c.IsReleased && !c.IsModified {
		return Release
	}
	if c.Revision == "" {
		return Unidentified
	}
	next := Release
	if c.IsReleased {
		next = raisePatch(Release)
	}
	// Without the g, a revision of digits with a leading zero would be an invalid number.
	name := fmt.Sprintf("%s-dev.%s.g%.*s", next, c.Time.UTC().Format("20060102150405"), shortRevisionLength, c.Revision)
	if c.IsModified {
		name += ".dirty"
	}
	return name
}

func raisePatch(release string) string {
	start := strings.LastIndex(release, ".") + 1
	patch, _ := strconv.Atoi(release[start:]) // a test checks Release
	return release[:start] + strconv.Itoa(patch+1)
}

// Build says which Bakewatch a program is.
type Build struct {
	Version  string `json:"version"`
	Revision string `json:"revision,omitempty"`
}

// Describe returns a text such as "0.4.0 (revision 949e6433)". Other details come first in the brackets.
func (b Build) Describe(details ...string) string {
	details = append(details, fmt.Sprintf("revision %.*s", shortRevisionLength, cmp.Or(b.Revision, "unknown")))
	if strings.Contains(b.Version, "-dev") {
		details = append(details, "development build")
	}
	return fmt.Sprintf("%s (%s)", b.Version, strings.Join(details, ", "))
}

// IsOlderThan is false if it can't tell, as for a version that a packager has made up.
func (b Build) IsOlderThan(other Build) bool {
	own, others := "v"+b.Version, "v"+other.Version
	if semver.Prerelease(own) == "-dev" || semver.Prerelease(others) == "-dev" { // it has no place among its version's builds
		own, _, _ = strings.Cut(own, "-")
		others, _, _ = strings.Cut(others, "-")
	}
	return semver.IsValid(own) && semver.IsValid(others) && semver.Compare(own, others) < 0
}
