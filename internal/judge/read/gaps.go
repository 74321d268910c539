package read

// Gaps say why a part of the past is missing that rules can do without, such as the days before the last one.
type Gaps struct{ Answers, Durations, Instances error }

// add prefers an error that may pass, because the answer may then still change a verdict.
func (g *Gaps) add(about subject, err error) {
	gap := &g.Instances
	switch about {
	case aboutAnswers, aboutCallers, aboutFalls:
		gap = &g.Answers
	case aboutBuckets, aboutSums, aboutNative:
		gap = &g.Durations
	default:
	}
	if *gap == nil || isTransient(err) && !isTransient(*gap) {
		*gap = err
	}
}
