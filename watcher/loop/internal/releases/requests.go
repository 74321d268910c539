package releases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// Route says which lane takes a request to roll back, or what has to end before that is known.
type Route struct {
	Lane  *lanes.State
	Input watcher.LaneInput
	// IsAsked means that the lane's open question is about the whole release, or the chosen target, already.
	IsAsked bool

	Pending <-chan struct{}
}

var errNothingLeft = fmt.Errorf("%w: nothing of this release is left to roll back", watcher.ErrRefused)

// Route finds the lane for a request. One for the release goes to a part that is still
// live or, if only the tool's step is left, to the named one again.
func (c *Coordinator) Route(h *lanes.State, request watcher.PersonRequest) (Route, error) {
	if s := c.surveyIfOlder(h.Lane, maxSurveyAge); s != nil {
		return Route{Pending: s.done}, nil
	}
	if !request.IsForRelease {
		return c.RouteAlone(h, request), nil
	}
	own := h.LastPart()
	if own.From != request.Version {
		return Route{}, fmt.Errorf("%w: the release of %s %s is no longer known, and %s is live", watcher.ErrRefused, h.ID, request.Version, h.Ledger.LastKnownLiveVersion())
	}
	reach, others := c.findParts(h.Lane)
	if whole := journaled(h.Lane); whole != nil && len(others) == 0 { // the tool may no longer tell
		others = whole.Parts
	}
	parts := append([]release.Part{own}, others...)
	parts, ofOthers, err := c.applyScope(h, &request, parts)
	if err != nil {
		return Route{}, err
	}
	for _, p := range parts {
		if asker := c.Lanes.Own(p.Lane()); asker != nil && asksAboutWhole(asker.OpenWatch, p) {
			return Route{Lane: asker, IsAsked: true}, nil
		}
	}
	var refusal error
	for _, host := range c.listHosts(h, reach, parts) {
		if !c.mayHost(host, h, request) {
			continue
		}
		if s := c.surveyIfOlder(host.Lane, maxSurveyAge); s != nil {
			return Route{Pending: s.done}, nil
		}
		passed := request
		passed.Version = host.LastPart().From
		passed.IsConfirmed = request.IsConfirmed && host == h // the person has named the versions of that lane only
		if host != h || !c.locate(own).State.Remains() {
			passed.After = release.Ref{Lane: h.ID, WatchSeq: own.WatchSeq}
		}
		route := Route{Lane: host, Input: watcher.LaneInput{RollbackRequest: &passed, PlanToReopen: c.planOf(host.Lane)}}
		err := host.CheckRollbackRequest(c.Complete(host, route.Input))
		if err == nil || host == h && refusal == nil {
			return route, nil
		}
		if c.reachOf(host.Lane).Coupling != release.Separate { // the others would get the same answer
			return Route{}, err
		}
		refusal = cmp.Or(refusal, err)
	}
	refusal = cmp.Or(refusal, c.explainWhatIsLeft(reach, parts, request))
	if errors.Is(refusal, errNothingLeft) && c.isRestUnknown(h.Lane) {
		return Route{}, fmt.Errorf("%w: what is left of this release is unknown: %w", watcher.ErrRefused, c.surveys[h.ID].err)
	}
	if errors.Is(refusal, errNothingLeft) && len(ofOthers) > 0 {
		return Route{}, fmt.Errorf("%w: only parts of other owners are left. To take them too, add --with %s", watcher.ErrRefused, strings.Join(ofOthers, ","))
	}
	return Route{}, refusal
}

// applyScope gives a person's request its owner. It returns the parts that the request is meant for, and the live services of other owners.
func (c *Coordinator) applyScope(h *lanes.State, request *watcher.PersonRequest, all []release.Part) (meant []release.Part, ofOthers []string, err error) {
	if request.IsByBakewatch {
		return all, nil, nil
	}
	for _, service := range request.Scope.Services() {
		if !slices.ContainsFunc(all, func(p release.Part) bool { return p.Service == service }) {
			return nil, nil, fmt.Errorf("%w: %.80q is no part of this release. To see its parts: bakewatch show %s", watcher.ErrRefused, service, h.ID.Service)
		}
	}
	if plan := c.planOf(h.Lane); plan != nil {
		request.Scope.Owner = plan.Owner
	}
	if request.Scope.Owner == "" { // the zero value would take all
		request.Scope.With += "," + h.ID.Service
	}
	for _, p := range all {
		var plan *rules.Plan
		if other := c.Lanes.Own(p.Lane()); other != nil {
			plan = c.planOf(other.Lane)
		}
		switch {
		case plan == nil, p.IsOfTool, request.Scope.Takes(p.Service, plan.Owner):
			meant = append(meant, p)
		case c.locate(p).State.Remains():
			ofOthers = append(ofOthers, p.Service)
		}
	}
	return meant, ofOthers, nil
}

// RouteAlone leaves the request with its lane. Only a confirmed one reopens a watch.
func (c *Coordinator) RouteAlone(h *lanes.State, request watcher.PersonRequest) Route {
	route := Route{Lane: h, Input: watcher.LaneInput{RollbackRequest: &request}}
	if w := h.OpenWatch; request.ChoosesTarget && w != nil && w.Question != nil && watcher.ProposedTarget(w) != w.RollbackTarget.Version {
		route.IsAsked = watcher.ProposedTarget(w) == request.Target // another person has made the same choice
	}
	if request.IsConfirmed && h.OpenWatch == nil {
		route.Input.PlanToReopen = c.planOf(h.Lane)
	}
	return route
}

// explainWhatIsLeft is for a request that no lane can take. A person may still have to bring the tool back.
func (c *Coordinator) explainWhatIsLeft(reach release.Reach, parts []release.Part, request watcher.PersonRequest) error {
	switch isTaken, missed := c.findStep(reach, parts); {
	case isTaken, request.IsByBakewatch:
	case reach.Obstacle != "" && reach.Command != "":
		return fmt.Errorf("%w: %s Finish by hand: %s", watcher.ErrRefused, reach.Obstacle, reach.Command)
	case missed != nil:
		return fmt.Errorf("%w: no part is left to roll back, but the rollback of %s itself failed. Unless that was fixed since, finish by hand: %s",
			watcher.ErrRefused, missed.Name, missed.Command)
	}
	return errNothingLeft
}

func asksAboutWhole(w *watcher.Watch, p release.Part) bool {
	if w == nil || w.Deployment.Version != p.From || w.Question == nil {
		return false
	}
	return w.Ruling.Release.IsTogether() || w.Ruling.PersonRollbackRequest != nil && w.Ruling.PersonRollbackRequest.IsForRelease
}

// listHosts returns the lanes that could take the request, the best first.
func (c *Coordinator) listHosts(h *lanes.State, reach release.Reach, parts []release.Part) (hosts []*lanes.State) {
	state := c.locate(h.LastPart()).State
	for _, p := range parts {
		if other := c.Lanes.Own(p.Lane()); other != nil && p.WatchSeq != 0 && c.locate(p).State.Remains() {
			hosts = append(hosts, other)
		}
	}
	isTaken, _ := c.findStep(reach, parts)
	isStepLeft := reach.Coupling == release.Joint && reach.Obstacle == "" && !isTaken
	if state == release.RollingBack || !state.Remains() && isStepLeft {
		hosts = append(hosts, h)
	}
	return hosts
}

// findStep reports whether a part has taken the tool's step. If not, it returns a decision that tried in vain, or nil.
func (c *Coordinator) findStep(reach release.Reach, parts []release.Part) (isTaken bool, missed *release.Decision) {
	for _, p := range parts {
		l, _ := c.Lanes.FindPublished(p.Lane())
		switch d := l.Ledger.Release; {
		case d == nil || d.Own.From != p.From || d.ToolStep() == "":
		case d.HasMissedStep:
			missed = d
		case d.MayLeaveRest && !reach.MayLeaveRest && len(reach.Risks) > 0:
		case !c.locate(d.Own).State.Remains():
			return true, nil
		}
	}
	return false, missed
}

// mayHost keeps a request from reaching a part that it wouldn't move from another lane.
func (c *Coordinator) mayHost(host, named *lanes.State, request watcher.PersonRequest) bool {
	plan, last := c.planOf(host.Lane), host.LastWatched()
	switch {
	case host == named:
		return true
	case last != nil && last.IsRollbackDeployment: // it is back already
		return false
	case plan == nil || plan.Release == rules.ReleaseAlone:
		return false
	}
	isOfStep := c.reachOf(named.Lane).Coupling != release.Separate
	return !request.IsByBakewatch || isOfStep || plan.Release == rules.ReleaseWhole
}

// goesByItself reports whether the part is being rolled back, or will be unless its tool does that first.
func (c *Coordinator) goesByItself(p release.Part) bool {
	l, _ := c.Lanes.FindPublished(p.Lane())
	isToolLimit := func(limit authority.PowerLimit) bool { return limit.Name == release.ToolLimit }
	return c.locate(p).State == release.RollingBack || l.OpenWatch != nil && slices.ContainsFunc(l.OpenWatch.Ruling.PowerLimits, isToolLimit)
}

// askAboutRest opens the question that the lane's decision has promised. It returns why there is none, if people must know.
func (c *Coordinator) askAboutRest(ctx context.Context, h *lanes.State) (problem string, isOver bool) {
	decision := h.Ledger.Release
	state := c.locate(decision.Own).State
	if c.isRestLeftToPeople(h) {
		return "", true
	}
	_, parts := c.findParts(h.Lane)
	if slices.ContainsFunc(parts, c.goesByItself) {
		return "", false
	}
	request := watcher.PersonRequest{
		RequestedBy: "Bakewatch", Version: decision.Own.From, IsForRelease: true, IsByBakewatch: true,
		Reason: fmt.Sprintf("%s was rolled back alone, and the rest of %s is still live", h.ID.Service, decision.Name),
	}
	if !decision.AsksAboutRest {
		request.Reason = fmt.Sprintf("%s is back, but the rest of %s needs a person's decision", h.ID.Service, decision.Name)
	}
	route, err := c.Route(h, request)
	switch {
	case route.IsAsked, errors.Is(err, errNothingLeft):
		return "", true
	case route.Pending != nil, route.Lane == h && state == release.Verifying:
		return "", false
	case err == nil:
		err = route.Lane.CheckRollbackRequest(c.Complete(route.Lane, route.Input))
	}
	if err != nil {
		why := strings.TrimPrefix(err.Error(), watcher.ErrRefused.Error()+": ")
		return fmt.Sprintf("The rest of %s stays live, and no one was asked: %s.", decision.Name, strings.TrimSuffix(why, ".")), true
	}
	return "", c.Apply(ctx, route.Lane.ID, route.Input) == nil
}
