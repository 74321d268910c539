// Package picture keeps the paths of the types that released names lead to. Use internal/judge/picture.
package picture

import "github.com/bakewatch/bakewatch/internal/judge/picture"

//nolint:revive // each is documented where it is declared
type (
	Answers    = picture.Answers
	Bound      = picture.Bound
	Buckets    = picture.Buckets
	Counts     = picture.Counts
	Division   = picture.Division
	Downtime   = picture.Downtime
	Durations  = picture.Durations
	Fleet      = picture.Fleet
	FleetPast  = picture.FleetPast
	Instance   = picture.Instance
	Mark       = picture.Mark
	Measure    = picture.Measure
	Membership = picture.Membership
	Part       = picture.Part
	Past       = picture.Past
	PodState   = picture.PodState
	Process    = picture.Process
	Proxy      = picture.Proxy
	Relation   = picture.Relation
	Row        = picture.Row
	Rows       = picture.Rows
	Share      = picture.Share
	Split      = picture.Split
	Start      = picture.Start
	Status     = picture.Status
	Step       = picture.Step
	Traffic    = picture.Traffic
	Usage      = picture.Usage
	UsageRow   = picture.UsageRow
)
