package guard

import (
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules"
)

// SignOldFindings marks the breach of a scan whose findings the previous version has too.
const SignOldFindings rules.Sign = "old-findings"

// Case is a claim, and its own measure taken elsewhere. Whatever is zero is unknown, and excuses nothing.
type Case struct {
	course.Account
	Demand   Demand
	Loss     Loss
	Restarts Restarts
	// Yardstick is that of the claim's measure, if its rule goes by another test.
	Yardstick *yardstick.Yardstick
	// Neighbors are those that a rule has seen itself. The daemon adds more, and the ties that the plans tell.
	Neighbors   []Neighbor
	Environment Environment
	// Underlying is the trouble that other rules see in the version's instances or pods.
	Underlying []*Case
	// LeastSlowdown is the plan's factor for durations; 0: it allows no more than the default.
	LeastSlowdown float64
	// IsOfImage is true for a scan. It is about what was built, so nothing that happens around the version explains it.
	IsOfImage bool
	// Counter is set if the claim's events aren't the service's requests.
	Counter picture.OwnCounter
}

// Witness is the judge or evidence of a rule that takes its own measure in the places of a Case.
type Witness interface {
	// Testify is about the last evaluation, which is a breach. The Case has what that evaluation itself tells.
	Testify(*Case)
}
