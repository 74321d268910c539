package desk

import (
	"context"

	"github.com/bakewatch/bakewatch/rules"
)

// FetchMissingPlan returns a warning if no plan is for the lane. It returns "" if the daemon is away, or too old to tell.
func (d client) FetchMissingPlan(ctx context.Context, lane rules.LaneID) string {
	about, _ := sendUnsignedRequest[aboutReply](ctx, d, methodClientSignatureRequirements, aboutRequest{Service: lane.Service, Environment: lane.Environment, ChecksPlan: true})
	return about.MissingPlan
}

// FetchMissingPlan asks any partition, because each knows what the others claim.
func (r router) FetchMissingPlan(ctx context.Context, lane rules.LaneID) string {
	return r.direct.FetchMissingPlan(ctx, lane)
}

func (s *server) describeMissingPlan(r aboutRequest) string {
	plans, ok := s.Desk.(interface{ DescribeMissingPlan(rules.Deployment) string })
	if !ok || !r.ChecksPlan || !rules.IsValidName(r.Service) || !rules.IsValidName(r.Environment) {
		return ""
	}
	return plans.DescribeMissingPlan(rules.Deployment{Service: r.Service, Environment: r.Environment})
}
