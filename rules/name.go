package rules

import (
	"regexp"
	"strings"
)

var namePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._/@:+-]{0,127}$`)

// IsValidName reports whether the text can name a service or an environment. Rollback
// scripts put names into paths, so a name can't contain ".." or begin with "/".
func IsValidName(text string) bool {
	return namePattern.MatchString(text) && !strings.Contains(text, "..")
}

var versionPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._/@:+-]{0,511}$`)

// IsValidVersion is like IsValidName, but has room for an image with its registry, tag and digest.
func IsValidVersion(text string) bool {
	return versionPattern.MatchString(text) && !strings.Contains(text, "..")
}
