package release

import (
	"slices"
	"strings"
)

// Scope says whose parts a person's order for a release takes. Two teams may announce the same name by chance.
// Orders of older versions have the zero value, which takes all.
type Scope struct {
	// Owner is that of the service which the order is about.
	Owner string `json:"owner,omitempty"`
	// With has the services of other owners that the person has named, separated by commas.
	With string `json:"with,omitempty"`
}

// Services returns those of With.
func (s Scope) Services() []string {
	return strings.FieldsFunc(s.With, func(r rune) bool { return r == ',' || r == ' ' })
}

// Takes reports whether the order is meant for the service.
func (s Scope) Takes(service, owner string) bool {
	return s == Scope{} || owner == s.Owner || slices.Contains(s.Services(), service)
}

// DescribeOtherOwner says why a part stays, and how to take it too.
func DescribeOtherOwner(service string) string {
	return "It has another owner. To take it too, add --with " + service + "."
}
