package control

// Reading is what one rule says about controls at an instant. It is zero for a rule without trouble.
type Reading struct {
	// IsWanted says that the rule has trouble which a control could settle.
	IsWanted bool
	// MayPrecedeRollback says that the version had started well, and that a control would be warm before a rollback is overdue.
	MayPrecedeRollback bool
	// Objection says why the target must not run, in sentences.
	Objection string

	// The rest is about the one that runs. IsAwaited says that the rule has trouble, and no Result for it yet.
	IsAwaited bool
	HasUsers  bool
	Result    Result
	Text      string // of the Result, with both figures
	Errors    Errors
}
