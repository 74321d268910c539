package releases

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxToolSpan tells a lane's deployment from an earlier one if the tool names no version.
const maxToolSpan = 10 * time.Minute

// Describe returns the lane's release if the input can lead to a ruling, or nil. Several lanes may call it at once.
func (c *Coordinator) Describe(l *watcher.Lane, in watcher.LaneInput) *authority.ReleaseInput {
	w := l.OpenWatch
	mayAgree := w != nil && w.Question != nil && w.Ruling.Release.IsTogether() && (in.Vote != nil || len(w.Question.Votes) > 0)
	if !mayAgree && in.RollbackRequest == nil && !needsRuling(w, in.EvaluationRound) {
		return nil
	}
	reach, parts := c.findParts(l)
	if len(parts) == 0 && reach.ID == "" && !mayAgree {
		return nil
	}
	described := &authority.ReleaseInput{Reach: reach}
	for _, p := range parts {
		described.Parts = append(described.Parts, c.describePart(p, reach))
	}
	c.findLead(l, described)
	return described
}

// findParts returns the others that the lane's tool names, and those that were announced with it.
func (c *Coordinator) findParts(l *watcher.Lane) (release.Reach, []release.Part) {
	last, reach := l.LastWatched(), c.reachOf(l)
	if last == nil || l.ID.FeatureFlag != "" {
		return release.Reach{}, nil
	}
	d, isListed := last.Deployment, map[rules.LaneID]bool{l.ID: true}
	var parts []release.Part
	for _, workload := range c.assignLanes(reach.Others, l.ID.Environment) {
		p := c.matchWatch(workload, d, reach.Coupling)
		if p.Lane() != l.ID {
			parts, isListed[p.Lane()] = append(parts, p), true
		}
	}
	if own := l.LastAnnouncement(); own.Name != "" {
		for other := range c.Lanes.Published {
			if !isListed[other.ID] && own.CameWith(other.LastAnnouncement()) {
				parts = append(parts, other.LastPart())
			}
		}
	}
	if reach.ID == "" && len(parts) > 0 {
		announced := toAnnouncedReach(d)
		reach.ID, reach.Name = announced.ID, announced.Name
	}
	slices.SortStableFunc(parts, compareNames)
	return reach, parts
}

func toAnnouncedReach(d rules.Deployment) release.Reach {
	return release.Reach{ID: d.Environment + "/" + d.Release, Name: "release " + d.Release}
}

// assignLanes looks for the plans of workloads whose lane the executor doesn't know.
func (c *Coordinator) assignLanes(workloads []release.Workload, environment string) []release.Workload {
	var plans []rules.Plan
	workloads = slices.Clone(workloads)
	for i := range workloads {
		w := &workloads[i]
		if w.Service == "" && plans == nil {
			plans = c.PlansInEnvironment(environment)
		}
		for j := 0; w.Service == "" && j < len(plans); j++ {
			if isPlanOf(&plans[j], *w) {
				w.Service = plans[j].Service
			}
		}
		for _, service := range []string{w.Name + "." + w.Namespace, w.Name} {
			l, isForeign := c.Lanes.FindPublished(rules.LaneID{Service: service, Environment: environment})
			hadPlan := service != w.Name && l.LastWatched() != nil // a derived plan goes with its workload
			if isForeign || hadPlan {
				w.Service = cmp.Or(w.Service, service)
			}
		}
		if w.Service != "" {
			w.Environment = cmp.Or(w.Environment, environment)
		}
	}
	return workloads
}

func isPlanOf(plan *rules.Plan, w release.Workload) bool {
	for _, rollback := range plan.Rollbacks {
		name, _ := rollback.ExecutorOptions[strings.ToLower(w.Kind)].(string)
		namespace, _ := rollback.ExecutorOptions["namespace"].(string)
		if cmp.Or(name, plan.Service) == w.Name && (namespace == "" || w.Namespace == "" || namespace == w.Namespace) {
			return true
		}
	}
	return plan.Service == w.Name+"."+w.Namespace || plan.Service == w.Name && len(plan.Rollbacks) == 0
}

// matchWatch gives the workload its watch and the lane's names for its versions, if the lane has seen this release.
func (c *Coordinator) matchWatch(w release.Workload, released rules.Deployment, coupling release.Coupling) release.Part {
	p := release.Part{Workload: w, IsOfTool: true}
	l, _ := c.Lanes.FindPublished(p.Lane())
	last := l.LastWatched()
	if isAddedOrRemoved := (w.From == "") != (w.To == ""); last == nil || isAddedOrRemoved {
		return p
	}
	d := last.Deployment
	isRecent := d.OccurredAt.Sub(released.OccurredAt).Abs() <= maxToolSpan
	isFrom, isTo := namesVersion(w.From, d.Version), namesVersion(w.To, d.PreviousVersion)
	if !isFrom || w.From == w.To && (!isRecent || !isTo) {
		return p
	}
	p.WatchSeq, p.From = last.WatchSeq, d.Version
	switch {
	case coupling == release.Separate:
		p.To = last.RollbackTarget.Version
	case isTo:
		p.To = d.PreviousVersion
	}
	return p
}

// namesVersion allows for a tool that leaves out the version, or its configuration.
func namesVersion(name, version string) bool {
	return name == "" || versionname.MayMean(name, version)
}

func (c *Coordinator) describePart(p release.Part, reach release.Reach) authority.ReleasePart {
	l, isForeign := c.Lanes.FindPublished(p.Lane())
	if isForeign {
		return authority.ReleasePart{Part: c.locate(p), Obstacle: "Another partition watches it."}
	}
	plan := c.planOf(l)
	if p.Service == "" || plan == nil {
		mayComeBackUnasked := p.IsOfTool && (len(reach.Risks) == 0 || p.IsIrreversible)
		if gone := c.locate(p); gone.State == release.Replaced && gone.Live == "" && !mayComeBackUnasked {
			return authority.ReleasePart{Part: gone}
		}
		p.WatchSeq = 0
		if reach.Coupling == release.Inseparable && p.Kind != "StatefulSet" { // the plan that names a tag speaks for its stateless users
			return authority.ReleasePart{Part: p}
		}
		return authority.ReleasePart{Part: p, Doubt: "It has no plan."}
	}
	in := c.Conditions(*l, plan, reach)
	in.PlanToReopen = plan
	if p.WatchSeq != 0 {
		if part := l.ToReleasePart(p, in); !p.IsOfTool || part.State != release.Replaced {
			return part
		}
	}
	return l.ToUnwatchedReleasePart(p, in)
}

// locate returns the part with where it stands now.
func (c *Coordinator) locate(p release.Part) release.Part {
	if p.WatchSeq == 0 {
		return p
	}
	l, _ := c.Lanes.FindPublished(p.Lane())
	return l.LocatePart(p)
}

// findLead prefers a part that has asked about this lane to one that has only listed it.
func (c *Coordinator) findLead(l *watcher.Lane, r *authority.ReleaseInput) {
	w, own := l.OpenWatch, journaled(l)
	if w == nil || w.Question != nil && own.IsTogether() {
		return
	}
	hasWaited := slices.ContainsFunc(w.Ruling.PowerLimits, func(limit authority.PowerLimit) bool { return limit.Name == release.AskedLimit })
	if hasWaited {
		outcome := c.outcomeOf(own.Lead)
		r.WasKept = outcome == watcher.OutcomeKeptByVotes && c.barsAuthorsOf(own.Lead.Lane, w)
		r.WasUnanswered = outcome == watcher.OutcomeBreachedButLeftLive
		if r.WasKept || r.WasUnanswered {
			r.Lead = own.Lead
			return
		}
	}
	for _, p := range r.Parts {
		other, isForeign := c.Lanes.FindPublished(p.Lane())
		whole, ref := journaled(other), release.Ref{Lane: other.ID, WatchSeq: p.WatchSeq}
		if isForeign || p.WatchSeq == 0 || whole == nil || len(whole.Parts) == 0 {
			continue
		}
		if asker := other.OpenWatch; asker != nil && asker.RollbackDecision == nil && whole.Moves(l.ID) {
			r.WasKept = hasWaited && c.Loop.Now().Before(asker.KeptByVoteAt.Add(asker.SnoozeDurationAfterKeep)) && c.barsAuthorsOf(other.ID, w)
			r.IsLeadAsking, r.WasUnanswered = asker.Question != nil, hasWaited && asker.WasQuestionUnanswered
		}
		if r.IsLeadAsking || r.WasUnanswered || r.WasKept {
			r.Lead = ref
			return
		}
		if len(r.Parts) > maxRepeatedParts {
			r.Lead = cmp.Or(r.Lead, ref)
		}
	}
}

// barsAuthorsOf reports whether no one who wrote or deployed the watched version could vote to keep that of the lead.
func (c *Coordinator) barsAuthorsOf(lead rules.LaneID, w *watcher.Watch) bool {
	l, _ := c.Lanes.FindPublished(lead)
	asked := l.LastWatched()
	if asked == nil {
		return false
	}
	barred := w.Plan.ListBarredVoters(asked.Deployment)
	return !slices.ContainsFunc(w.Plan.ListBarredVoters(w.Deployment), func(person string) bool { return !rules.ContainsPerson(barred, person) })
}

// outcomeOf is empty for a watch that is open or unknown.
func (c *Coordinator) outcomeOf(watch release.Ref) watcher.WatchOutcome {
	l, _ := c.Lanes.FindPublished(watch.Lane)
	for _, past := range l.Ledger.PastWatches {
		if past.WatchSeq == watch.WatchSeq {
			return past.Outcome
		}
	}
	return ""
}

// maxRepeatedParts is how many parts each failing one lists again, for the sake of its own messages.
const maxRepeatedParts = 10
