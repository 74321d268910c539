package judge

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/callers"
)

// FollowCallers tells the rules what the watch has noted of its service's callers.
func (p *Plan) FollowCallers(noted []callers.Finding) {
	for _, r := range p.Rules {
		if follower, is := As[interface{ FollowCallers([]callers.Finding) }](r); is {
			follower.FollowCallers(noted)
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
