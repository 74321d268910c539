package rules

// Reasoning answers three questions about a breach, each in one or more sentences.
type Reasoning struct {
	Worse string `json:"worse"` // what is worse
	Harm  string `json:"harm"`  // who suffers
	Blame string `json:"blame"` // why the version is or isn't to blame
	// Guards are those that limit what may follow, the strictest first.
	Guards []string `json:"guards,omitempty"`
}
