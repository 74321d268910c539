package release

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// MaxParts keeps a ruling small enough for the journal. A larger release never goes back together.
const MaxParts = 500

// Decision is what a lane remembers of its decision about a release.
type Decision struct {
	Whole

	WatchSeq uint64 `json:"watch"`
	Own      Part   `json:"own"`
	// IsOpen is set until the parts that follow have a result, or people were asked about the rest.
	IsOpen bool `json:"open,omitempty"`
}

// End says that nothing more follows from a Decision.
type End struct {
	WatchSeq uint64
	Plan     *rules.Plan // whose channels are told
	Result   *Whole      // nil: the part went alone
	Text     string      // why no one was asked about the rest
	// IsRestUnknown means that the tool hasn't said what is left, so Text is a page.
	IsRestUnknown bool
}

// Follow tells a part to go back because another has decided that.
type Follow struct {
	Lead  Ref
	Reach Reach
	Part  Part
}

// ToolStep is empty unless the ruling is about one step that moves all. The release may be nil.
func (w *Whole) ToolStep() string {
	if !w.IsTogether() || w.Coupling == Separate {
		return ""
	}
	return w.Step
}

// Moves reports whether the lane goes back by the ruling. The release may be nil.
func (w *Whole) Moves(lane rules.LaneID) bool {
	return w != nil && slices.ContainsFunc(w.Parts, func(p Part) bool { return p.Moves && p.Lane() == lane })
}

// IsWithin reports whether it does nothing that people weren't asked about. Both may be nil.
func (w *Whole) IsWithin(asked *Whole) bool {
	known := map[Workload]bool{}
	for _, p := range asked.Moving() {
		known[p.Workload] = true
	}
	if w.ToolStep() != asked.ToolStep() || slices.ContainsFunc(w.Moving(), func(p Part) bool { return !known[p.Workload] }) {
		return false
	}
	return w.ToolStep() == "" || !slices.ContainsFunc(w.Risks, func(risk string) bool { return !slices.Contains(asked.Risks, risk) })
}

// Surveyed returns the tool's answer that the ruling was made with.
func (w *Whole) Surveyed() Reach {
	reach := w.Reach
	for _, p := range w.Parts {
		if p.IsOfTool {
			reach.Others = append(reach.Others, p.Workload)
		}
	}
	return reach
}

// LooksForRest reports whether people may have to be asked once the parts that move are back.
func (w *Whole) LooksForRest() bool {
	return w.AsksAboutRest || w.ToolStep() != "" && w.MayLeaveRest && !w.HasMissedStep
}
