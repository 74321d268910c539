package judge

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
)

// findingsFollower is the evidence of a rule that has no queries.
type findingsFollower interface {
	FollowFindings([]callers.Finding, []ownsigns.Sign)
}

// FollowFindings tells the rules what the watch has noted of its service's callers and counters.
func (p *Plan) FollowFindings(worse []callers.Finding, raised []ownsigns.Sign) {
	for _, r := range p.Rules {
		if follower, is := As[findingsFollower](r); is {
			follower.FollowFindings(worse, raised)
		}
	}
}

// FindFirstStart returns when the rollout began, if its event came later. Otherwise, and while the past is being read, it is zero.
func (p *Plan) FindFirstStart() time.Time {
	for _, r := range p.Rules {
		if g := r.Group; g != nil && g.Members[0].Baseline == nil && !g.isOfProxy {
			return g.book.FirstStartAt()
		}
	}
	return time.Time{}
}
