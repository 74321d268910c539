package draw

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/scorecard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// So many seeds have a line in the scorecard.
const (
	scoredReleases, scoredWideReleases, scoredDays = 1500, 300, 75

	// The first releases and days have a second line, with the README's plan.
	taughtReleases, taughtDays = 300, 15

	ScoredSeeds = scoredReleases + scoredWideReleases + scoredDays + taughtReleases + taughtDays
)

// ScorecardFile records how the seeds end. It is in this package's folder.
const ScorecardFile = "testdata/scorecard.txt"

// Scored is a Release or Days.
type Scored interface {
	fmt.Stringer
	// Name is that of its line.
	Name() string
	// Score judges it, and marks the result by what was drawn.
	Score(ctx context.Context, planLines string) (line scorecard.Line, story string, err error)
}

// ListScored returns about so many seeds: the same share of each kind, and at least one.
func ListScored(count int) []Scored { return ListScoredFrom(0, count) }

// ListScoredFrom takes the same seeds of another million.
func ListScoredFrom(million uint64, count int) (seeds []Scored) {
	shareOf := func(all int) uint64 { return uint64(max(1, all*min(count, ScoredSeeds)/ScoredSeeds)) }
	for i := range shareOf(scoredReleases) {
		seeds = append(seeds, New(million+FirstFullSeed+i))
	}
	for i := range shareOf(scoredWideReleases) {
		seeds = append(seeds, New(million+FirstWideSeed+i))
	}
	for i := range shareOf(scoredDays) {
		seeds = append(seeds, NewDays(million+i))
	}
	for i := range shareOf(taughtReleases) {
		seeds = append(seeds, taught{New(million + FirstFullSeed + i)})
	}
	for i := range shareOf(taughtDays) {
		seeds = append(seeds, taught{NewDays(million + i)})
	}
	return seeds
}

// taught is a seed with the README's plan.
type taught struct{ Scored }

func (t taught) String() string { return "README " + t.Scored.String() }
func (t taught) Name() string   { return "README " + t.Scored.Name() }

func (t taught) Score(ctx context.Context, planLines string) (scorecard.Line, string, error) {
	lines, err := harness.ReadPlanOfREADME()
	if err != nil {
		return scorecard.Line{}, "", err
	}
	line, story, err := t.Scored.Score(ctx, lines+planLines)
	line.Name = t.Name()
	return line, story, err
}

// Name implements Scored.
func (r Release) Name() string { return fmt.Sprint("release ", r.seed) }

// Score implements Scored.
func (r Release) Score(ctx context.Context, planLines string) (scorecard.Line, string, error) {
	result, err := r.Judge(ctx, planLines)
	if err != nil {
		return scorecard.Line{}, "", err
	}
	return result.score(), result.Story(), nil
}

// score also marks what no judge could have known, such as an outage with the series of a fault.
func (r Result) score() scorecard.Line {
	f := r.fingerprint
	line := scorecard.Line{Name: r.release.Name(), Hashes: f.String()}
	line.Rulings = fmt.Sprintf("%s/%s %s page=%s rollback=%s rule=%s guards=%s", r.release.fault.name, r.release.distraction.name,
		formatOutcome(f.outcome, r.isRolledBack()), harness.FormatSecond(r.outcome.PagedAt), harness.FormatSecond(r.outcome.RolledBackAt), f.rule, strings.Join(f.guards, ","))
	if r.release.fault.name == noFault.name {
		line.Mark(scorecard.HealthyRolledBack, r.isRolledBack())
		line.Mark(scorecard.HealthyBlamed, r.endsBlamed())
		line.Mark(scorecard.HealthyPaged, r.isCalm() && r.isPaged())
		line.Mark(scorecard.HealthyHeld, r.isCalm() && !r.hasPassed())
		line.Mark(scorecard.FalseSentence, r.wasBlamed && r.release.distraction.isOutage())
	} else {
		line.FailedRequests = int(r.failedRequests)
		line.Mark(scorecard.BadPassed, r.hasPassed())
		line.Mark(scorecard.BadCleared, r.wasCleared)
		line.Mark(scorecard.BadLeftLive, r.class == plainlyBad && !r.isRolledBack())
	}
	line.Mark(scorecard.WrongTarget, r.isRolledBack() && starts(r.release.service) && r.target != oldVersion)
	line.Mark(scorecard.ToldLate, r.isPagedLate() || r.isFoundLate())
	for _, m := range r.pages {
		line.Mark(scorecard.FalseSentence, breaksPromise(m, r.outcome.RolledBackAt, span{}))
	}
	return line
}

// Name implements Scored.
func (d Days) Name() string { return fmt.Sprint("days ", d.seed) }

// Score implements Scored.
func (d Days) Score(ctx context.Context, planLines string) (scorecard.Line, string, error) {
	result, err := d.Judge(ctx, planLines)
	if err != nil {
		return scorecard.Line{}, "", err
	}
	return result.score(), result.Story(), nil
}

func (r DaysResult) score() scorecard.Line {
	line := scorecard.Line{Name: r.days.Name(), FailedRequests: int(r.failedRequests), Hashes: r.fingerprint.String()}
	var rulings []string
	for _, v := range r.releases {
		r.markRelease(&line, v)
		rulings = append(rulings, fmt.Sprintf("%s %s %s pages=%d", v.name, v.intent, formatOutcome(v.outcome, v.wasRolledBack), v.countPages()))
	}
	for _, back := range r.rollbacks {
		landsOnHarm := back.isAutomatic && back.to.hasShownHarm()
		line.Mark(scorecard.WrongTarget, back.skipped != nil || landsOnHarm)
		rulings = append(rulings, fmt.Sprintf("%s to %s at %s", back.from.name, back.to.name, harness.FormatSecond(back.at)))
	}
	var wentBack tally
	r.countPlainIncidents(&wentBack)
	for range wentBack.all - wentBack.yes {
		line.Mark(scorecard.BadLeftLive, true)
	}
	line.Rulings = strings.Join(rulings, ", ")
	return line
}

func (r DaysResult) markRelease(line *scorecard.Line, v *deployed) {
	hasPassed := v.outcome == watcher.OutcomePassed
	if v.isBad() {
		line.Mark(scorecard.BadPassed, hasPassed)
		line.Mark(scorecard.BadCleared, v.wasCleared)
		line.Mark(scorecard.PagedTooOften, r.isNoisy(v))
	} else {
		isSlower := v.distraction.name == meantSlowdown.name
		line.Mark(scorecard.HealthyRolledBack, v.wasRolledBack && !isSlower)
		line.Mark(scorecard.HealthyBlamed, v.wasRolledBack && !v.wasCleared && !isSlower)
		line.Mark(scorecard.HealthyPaged, r.isNoisy(v))
		line.Mark(scorecard.HealthyHeld, v.mustPass() && !hasPassed)
		line.Mark(scorecard.FalseSentence, v.wasBlamed && v.distraction.isOutage())
	}
	line.Mark(scorecard.ToldLate, v.wasGrave && !v.wasPagedInTime)
	line.Mark(scorecard.FalseSentence, v.hadFalseAllClear)
	for _, m := range v.pages {
		line.Mark(scorecard.FalseSentence, r.isProvenFalse(v, m))
	}
}

func formatOutcome(outcome watcher.WatchOutcome, isRolledBack bool) watcher.WatchOutcome {
	if isRolledBack {
		return watcher.OutcomeRolledBack
	}
	return cmp.Or(outcome, "open")
}

func (d distraction) isOutage() bool {
	return slices.ContainsFunc(outages, func(o distraction) bool { return o.name == d.name })
}

// blamesDeployment reports whether the entry makes show say "This deployment is the likely cause".
func blamesDeployment(e watcher.Entry) bool {
	if e.Lane.Service != watched || e.Ruling == nil {
		return false
	}
	return isBlame(e.Ruling.DecidingEvaluation().Reasoning)
}

func isBlame(why *rules.Reasoning) bool {
	blame := rules.BreachAttribution{Cause: rules.CauseThisDeployment}
	return why != nil && strings.HasPrefix(why.Blame, strings.TrimSpace(blame.String()))
}

// isFalseAllClear finds "has recovered" while a plainly bad version serves.
func isFalseAllClear(m actions.Message, serving *deployed) bool {
	return m.Level == actions.LevelGood && strings.HasSuffix(m.Title, "has recovered") && serving.isPlainlyBad()
}
