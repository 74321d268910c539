package eventsource

import "slices"

// Right is something that the secret of a source allows, for the source's services and environments.
type Right string

// The values of may.
const (
	RightRead     Right = "read"
	RightAnnounce Right = "announce"
	RightEvidence Right = "evidence"
)

// ValidValues lists the rights.
func (Right) ValidValues() []string {
	return []string{string(RightRead), string(RightAnnounce), string(RightEvidence)}
}

// May reports whether the source has the right.
func (s *Source) May(right Right) bool {
	if s.Rights == nil {
		return right != RightRead
	}
	return slices.Contains(s.Rights, right)
}
