// Package read keeps the paths of the types that released names lead to. Use internal/judge/read.
package read

import "github.com/bakewatch/bakewatch/internal/judge/read"

//nolint:revive // each is documented where it is declared
type (
	Depth           = read.Depth
	Failures        = read.Failures
	Graph           = read.Graph
	Histogram       = read.Histogram
	NeighborMeasure = read.NeighborMeasure
	NeighborSource  = read.NeighborSource
	ProxyCounters   = read.ProxyCounters
	Related         = read.Related
	Source          = read.Source
	Usage           = read.Usage
)
