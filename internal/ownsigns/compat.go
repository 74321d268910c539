// Package ownsigns keeps the paths of the types that released names lead to. Use internal/judge/ownsigns.
package ownsigns

import "github.com/bakewatch/bakewatch/internal/judge/ownsigns"

//nolint:revive // each is documented where it is declared
type (
	Report = ownsigns.Report
	Sign   = ownsigns.Sign
)
