package guard

import "github.com/bakewatch/bakewatch/rules"

// Doubt is a weakness of a claim's own evidence. A rule only states it, and the guard with its Name says what follows.
// The zero value is none.
type Doubt struct {
	Name Name
	// Reason is a sentence; empty: the finding's own say why, and more evidence may end the doubt.
	Reason string
}

// Limit lets the claim ask at most. Of two doubts, the later gives the reason.
func (d Doubt) Limit(e *rules.Evaluation) {
	if d.Name.Applies(d.Name != "") {
		e.LimitPower(rules.PowerAsk, d.Reason)
	}
}
