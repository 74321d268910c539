package rules

import "time"

// Reasoning answers three questions about a breach, each in one or more sentences.
type Reasoning struct {
	Worse string `json:"worse"` // what is worse
	Harm  string `json:"harm"`  // who suffers
	Blame string `json:"blame"` // why the version is or isn't to blame
	// Guards are those that limit what may follow, the strictest first.
	Guards []string `json:"guards,omitempty"`
	// ShowsNoLoss means that only scrapes, sidecars or health checks fail, or that requests only stay away.
	ShowsNoLoss bool `json:"no_loss,omitempty"`
	// ComesBack means that the trouble has come at least three times, so that its end may be a pause.
	ComesBack bool `json:"comes_back,omitempty"`
}

// GraveHarm says that no instance serves, or that a quarter of the users' requests newly fail, whoever is to blame.
type GraveHarm struct {
	Text  string    `json:"text"` // sentences
	Since time.Time `json:"since"`
	// IsDue is false while it may be a blip or a usual start. Nothing passes even then.
	IsDue bool `json:"due,omitempty"`
	// IsSinceRollback means that it began after a rollback had begun. The journal has a topic of its own for that.
	IsSinceRollback bool `json:"-"`
}

// MustPage is false for nil.
func (h *GraveHarm) MustPage() bool { return h != nil && h.IsDue }

// MaxPowerByCause returns the most that the cause of a breach allows. A dependency that the guards name has only suffered first,
// which doesn't clear the version, so people may be asked.
func (e Evaluation) MaxPowerByCause() Power {
	if e.Attribution.Cause == CauseDependency && e.Reasoning != nil {
		return PowerAsk
	}
	return e.Attribution.Cause.MaxPower()
}
