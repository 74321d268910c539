package rules

import (
	"regexp"
	"strings"
)

var namePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._/@:+-]*$`)

// IsValidName reports whether the text can name a service or an environment. Rollback
// scripts put names into paths, so a name can't contain ".." or begin with "/".
func IsValidName(text string) bool { return len(text) <= 128 && IsValidVersion(text) }

// IsValidVersion is like IsValidName, but has room for an image with its registry, tag and digest.
func IsValidVersion(text string) bool {
	return len(text) <= 512 && namePattern.MatchString(text) && !strings.Contains(text, "..")
}
