package guard

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// IsSameOutage reports whether two watches have found one outage. Either may be nil. Each dates it by its own trouble, and both
// of those are near that of a service which they share.
func IsSameOutage(a, b *rules.SharedOutage) bool {
	if a == nil || b == nil || a.Since.Sub(b.Since).Abs() > 2*likeOnsetMinutes*time.Minute {
		return false
	}
	isCutOff := max(len(a.Services), len(b.Services)) >= rules.MaxOutageServices
	return isCutOff || slices.ContainsFunc(a.Services, func(name string) bool { return slices.Contains(b.Services, name) })
}
