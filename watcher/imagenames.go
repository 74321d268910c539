package watcher

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// nameRank says how likely an event names the service's own version.
type nameRank int

const (
	rankOtherImage nameRank = iota
	rankHash
	rankSimilarImage // such as shop-worker
	rankVersion
	rankOwnImage
)

func rankDeployedName(d rules.Deployment) nameRank {
	switch name := parseDeployedName(d); {
	case name.Image == "" && name.IsHash():
		return rankHash
	case name.Image == "":
		return rankVersion
	case name.Image == d.Service:
		return rankOwnImage
	case strings.Contains(name.Image, d.Service), strings.Contains(d.Service, name.Image):
		return rankSimilarImage
	}
	return rankOtherImage
}

// nameDifferentThings is false for two releases of the same thing: two tags of one image, two commits, two versions.
func nameDifferentThings(a, b rules.Deployment) bool {
	x, y := parseDeployedName(a), parseDeployedName(b)
	if x.Image != "" && y.Image != "" {
		return x.Image != y.Image
	}
	return !x.HasSameFormAs(y) || min(rankDeployedName(a), rankDeployedName(b)) == rankOtherImage
}

// imageOf returns the image that the version was last watched with, or "".
func (l Ledger) imageOf(version string) string {
	for _, past := range slices.Backward(l.PastWatches) {
		if past.Version == version {
			return past.Image
		}
	}
	return ""
}

// mayNameSidecar reports whether the event's image is neither called like the service nor that of the previous version.
func (l Lane) mayNameSidecar(d rules.Deployment) bool {
	return rankDeployedName(d) == rankOtherImage && parseDeployedName(d).Image != l.Ledger.imageOf(l.Ledger.predecessor())
}

// doubtTargetOfOtherImage is for a lane that once took a sidecar's version for the service's.
func (l Ledger) doubtTargetOfOtherImage(target authority.RollbackTarget, d rules.Deployment) authority.RollbackTarget {
	if own, other := parseDeployedName(d).Image, l.imageOf(target.Version); target.DoubtReason == "" && own != "" && other != "" && own != other {
		target.DoubtReason = fmt.Sprintf("%s is a version of the image %q, not of %q.", target.Version, other, own)
	}
	return target
}
