package rules

// Limits of a Breakdown, which is journaled.
const (
	MaxBreakdownParts = 10
	MaxPartNameBytes  = 120
)

// Breakdown says where a rule's bad events are. Its names come from labels, so they may hold any text.
type Breakdown struct {
	Parts []Part `json:"parts,omitempty"` // worst first
	// JudgedCount includes the parts that aren't listed.
	JudgedCount int `json:"judged,omitempty"`
	// Note says, in a sentence, what isn't judged by itself and why; empty: all is.
	Note string `json:"note,omitempty"`
	// ErrorKinds are the commonest among the excess, at most three.
	ErrorKinds []ErrorKind `json:"error_kinds,omitempty"`
}

// Part is the events of one route, or of one value of a label that the plan names.
type Part struct {
	Label       string  `json:"label,omitempty"` // such as "tenant"; empty: it is a route
	Name        string  `json:"name"`            // such as "POST /pay"
	BadEvents   float64 `json:"bad"`
	TotalEvents float64 `json:"total"`
	// ComparedWith is where the old counts are from; empty: the part is new.
	ComparedWith   ControlGroupKind `json:"with,omitempty"`
	OldBadEvents   float64          `json:"old_bad,omitempty"`
	OldTotalEvents float64          `json:"old_total,omitempty"`
	// IsWorse means that it carries the excess.
	IsWorse bool `json:"worse,omitempty"`
}

// ErrorKind is a status or an exception.
type ErrorKind struct {
	Label     string  `json:"label"`
	Name      string  `json:"name"`
	BadEvents float64 `json:"bad"`
	IsNew     bool    `json:"new,omitempty"` // the service's past doesn't have it
}
