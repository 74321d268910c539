package versions

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/served"
)

// maxTargetSearches run at once. Watches with a breach may use as many again.
const maxTargetSearches = 2

// maxSearchDoublings makes a search that the server refuses for good come about every four minutes.
const maxSearchDoublings = 3

// targetSearch is the last search for a lane's watch. It is repeated if the version gets another name, or loses or regains its label.
type targetSearch struct {
	watchSeq       uint64
	version, label string
	retryAt        time.Time
	hasFailed      bool      // the last one that ended
	start          time.Time // if it moves back, the version before had less time than was read
	isReading      bool      // how earlier versions served last
	hasLabel       bool
	refusals       int // in a row
}

func (f *Follower) recordLiveVersion(lane rules.LaneID, version string, at time.Time) {
	if rules.IsValidName(version) {
		f.sightings[lane] = f.sightings[lane].With(version, at)
	}
}

// searchIfDue starts one search for each watch that needs it.
func (f *Follower) searchIfDue(h *lanes.State, now time.Time) {
	w := h.OpenWatch
	if w == nil || f.runningSearches >= 2*maxTargetSearches || f.runningSearches >= maxTargetSearches && !w.IsBreached() {
		return
	}
	this := targetSearch{watchSeq: w.Seq, version: w.Deployment.Version, label: w.CurrentlyJudgedDeployment().Version, retryAt: evaluate.Never}
	this.start, this.hasLabel = w.Deployment.OccurredAt, w.Plan.SeriesSelection.TellsVersionsApart()
	last := f.searches.Of(h)
	isSame := last.watchSeq == this.watchSeq && last.version == this.version && last.label == this.label && !this.start.Before(last.start)
	if isSame && last.hasLabel == this.hasLabel && now.Before(last.retryAt) {
		return
	}
	before := *last
	search, isNeeded := served.NewSearch(*h.Lane, f.sightings[h.ID])
	*last = this
	if !isNeeded {
		return
	}
	if before.watchSeq == w.Seq {
		this.hasFailed = before.hasFailed
		this.refusals = before.refusals
	}
	this.isReading = len(search.Questions) > 0
	*last = this
	f.runningSearches++
	f.Loop.Go(func() {
		versions, err := search.Run(f.queryRange)
		f.Loop.Send(func(ctx context.Context) {
			if f.runningSearches--; *last != this || h.OpenWatch == nil || h.OpenWatch.Seq != w.Seq {
				return
			}
			last.isReading = false
			last.hasFailed = err != nil && !judge.IsRefusal(err)
			last.refusals = 0
			if judge.IsRefusal(err) {
				last.refusals = this.refusals + 1
				f.Loop.Log.Warn("can't look for a rollback target in the metrics", "lane", h.ID.String(), "err", err)
			}
			if f.Apply(ctx, h.ID, watcher.LaneInput{ServedVersions: versions}) != nil || err != nil {
				last.retryAt = f.Loop.Now().Add(2 * time.Duration(w.Plan.EvaluationInterval) << min(this.refusals, maxSearchDoublings))
			}
		})
	})
}

// AwaitTarget repeats a failed search as soon as a breach shows that Prometheus is back, and holds the breach for one instant.
// It waits no longer for a reading.
func (f *Follower) AwaitTarget(_ context.Context, r rounds.Round) []rounds.Wait {
	search := f.searches.Of(r.Lane)
	if search.hasFailed || search.isReading { // the target may yet be doubted
		r.RulesWantingControl = nil
	}
	isMissing := (search.hasFailed || search.isReading || search.refusals > 0) && !r.VerifiesRollback && slices.ContainsFunc(r.Evaluations, func(e rules.Evaluation) bool {
		spec, _ := r.Lane.OpenWatch.Plan.FindRule(e.RuleName)
		return e.Verdict == rules.VerdictBreached && spec.Kind != rules.KindPods
	})
	if !f.searchRetries.OfEvaluator(r.Lane).Holds(r.Lane.Evaluator.Latest(r.Now), isMissing) {
		return nil
	}
	if search.retryAt.Before(evaluate.Never) {
		search.retryAt = r.Now
	}
	return []rounds.Wait{{For: "a search for a rollback target"}}
}
