package guard

import "github.com/bakewatch/bakewatch/rules"

// Doubt is a weakness of a claim's own evidence. A rule only states it, and the guard with its Name says what follows.
// The zero value is none.
type Doubt struct {
	Name Name
	// Reason is a sentence; empty: the finding's own say why, and more evidence may end the doubt.
	Reason string
	mode   rules.EnforcementMode // for HeldBack
}

func onlyAsk(Doubt) rules.Power { return rules.PowerAsk }

func keepToMode(d Doubt) rules.Power { return d.mode.MaxPower() }

// Limit lowers the power to what the doubt's guard allows. Of two like limits, the later gives the reason.
func (d Doubt) Limit(e *rules.Evaluation) {
	for _, g := range guards {
		if g.Name.Applies(g.Name == d.Name) {
			e.LimitPower(g.doubt(d), d.Reason)
			e.IsHeldBack = e.IsHeldBack || d.Name == HeldBack
		}
	}
}
