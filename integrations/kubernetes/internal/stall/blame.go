package stall

import "regexp"

// Blame says whether a cause would stop every pod of the version.
type Blame uint8

// The kinds of blame.
const (
	Unproven  Blame = iota // it may be the cluster's, or the registry's
	OnVersion              // it crashes, or its image is gone
	Untold                 // the next pull will tell
)

var (
	// goneImage is how the answers of containerd and of registries end. Other words prove nothing.
	goneImage = regexp.MustCompile(`failed to resolve .*: not found$|: (manifest|name) unknown(: [\w .]+)?$`)
	// bareBackOff is all that older kubelets say between two pulls.
	bareBackOff = regexp.MustCompile(`^Back-off pulling image \S+$`)
)

func blameWaiting(waiting condition) Blame {
	switch {
	case waiting.Reason != "ErrImagePull" && waiting.Reason != "ImagePullBackOff":
	case goneImage.MatchString(waiting.Message):
		return OnVersion
	case bareBackOff.MatchString(waiting.Message):
		return Untold
	}
	return Unproven
}
