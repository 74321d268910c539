package judge

import "github.com/bakewatch/bakewatch/internal/judge/course"

// readTurnover prefers the group that knows most of the instances. It returns nil while that reads its past, and one that has seen nothing
// if no rule reads a picture.
func (p *Plan) readTurnover() *course.Turnover {
	var best *Group
	for _, r := range p.Rules {
		if g := r.Group; g != nil && (best == nil || g.rankAsWitness() > best.rankAsWitness()) {
			best = g
		}
	}
	switch {
	case best == nil:
		return &course.Turnover{CountsFrom: p.release.DeployedAt, Version: p.release.Version}
	case best.Members[0].Baseline != nil:
		return nil
	}
	return best.turnover
}

// rankAsWitness puts the service's own requests first: their series have the version, and their instances are its own.
func (g *Group) rankAsWitness() int {
	rank := 0
	for _, r := range g.Members {
		if r.JudgesRequests() && !r.counter.IsSet() {
			rank = 1
		}
	}
	if !g.isOfProxy {
		rank += 2
	}
	return rank
}
