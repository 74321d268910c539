package draw

import (
	"context"
	"fmt"

	"github.com/bakewatch/bakewatch/rules"
)

// History is a service whose platform and people change what serves without telling Bakewatch, and whose plan changes its mode.
type History struct {
	days    Days
	story   historyStory
	hasLive bool
	// mode is that of the releases that must stay live.
	mode rules.EnforcementMode
}

type historyStory struct {
	name string
	play func(*historyRun, dice)
	// needsLabel is for a story that a service without a version label can't show.
	needsLabel bool
}

var historyStories = []historyStory{
	{name: "hotfix", play: fixWithoutEvent},
	{name: "revert", play: revertWithoutEvent},
	{name: "target-cannot-start", play: rollBackToNothing},
	{name: "target-is-worse", play: rollBackToWorse},
	{name: "rollback-helps", play: rollBackWithCutover},
	{name: "mode-changes", play: changeMode},
	{name: "announced-fix", play: fixWithEvent},
	{name: "seems-gone", play: seemToBeGone, needsLabel: true},
}

// NewHistory takes the stories in turn.
func NewHistory(seed uint64) History {
	d := newDice(seed, "history")
	h := History{
		days:    Days{seed: seed, service: NewDays(seed).service, past: history},
		story:   historyStories[seed%uint64(len(historyStories))],
		hasLive: d.chance(0.5),
		mode:    pick(d, rules.ModeShadow, rules.ModeNotify),
	}
	h.days.service.shape = steady
	h.days.service.hasVersions = h.days.service.hasVersions || h.story.needsLabel
	return h
}

func (h History) String() string {
	return fmt.Sprintf("seed=%d story=%s mode=%s live=%t %s", h.days.seed, h.story.name, h.mode, h.hasLive, h.days.service)
}

// hasWitness reports whether anything can show which version serves.
func (h History) hasWitness() bool { return h.hasLive || h.days.service.hasVersions }

// Judge plays the story. If a release has stayed live because of its mode, it plays it again in the other mode.
func (h History) Judge(ctx context.Context, planLines string) (HistoryResult, error) {
	result, err := h.play(ctx, planLines)
	if err != nil || !result.usesMode {
		return result, err
	}
	h.mode = rules.ModeShadow + rules.ModeNotify - h.mode
	retold, err := h.play(ctx, planLines)
	result.rollbacksInOtherMode = retold.rollbacks
	return result, err
}

// afterWatch is when a watch has ended, whatever it waited for.
const afterWatch = defaultBake + 35*minute

// failAfterwards releases a bad version under enforce. Its rollback shows what Bakewatch takes for the past.
func failAfterwards(r *historyRun, d dice) {
	r.release(rules.ModeEnforce, failFrom(-hour, d.size(0.3, 0.8)))
	r.wait(15 * minute)
}

func releaseBadVersion(r *historyRun, d dice) {
	r.usesMode = true
	r.release(r.mode, failFrom(-hour, d.size(0.08, 0.6)))
}

func fixWithoutEvent(r *historyRun, d dice) {
	releaseBadVersion(r, d)
	r.wait(pick(d, d.seconds(6*minute, 25*minute), d.seconds(afterWatch, 2*hour)))
	r.hotfix()
	r.wait(d.seconds(12*minute, 2*hour))
	failAfterwards(r, d)
}

// revertWithoutEvent may leave the decision to people who don't answer.
func revertWithoutEvent(r *historyRun, d dice) {
	if d.chance(0.5) {
		releaseBadVersion(r, d)
	} else {
		r.onlyAsks = true
		r.release(rules.ModeEnforce, failFrom(-hour, d.size(0.08, 0.6)))
	}
	r.wait(pick(d, d.seconds(90, 10*minute), d.seconds(90, 10*minute), d.seconds(afterWatch, 2*hour)))
	r.revert()
	r.onlyAsks = false
	r.wait(d.seconds(40*minute, 2*hour))
	failAfterwards(r, d)
}

// rollBackToNothing may have an executor that waits for the target.
func rollBackToNothing(r *historyRun, d dice) {
	r.platform.mishap = mishap{gap: forever, hangs: pick(d, 0, 8*minute)}
	r.release(rules.ModeEnforce, failFrom(-hour, d.size(0.08, 0.6)))
	r.wait(20 * minute)
}

func rollBackToWorse(r *historyRun, d dice) {
	share := d.size(0.08, 0.3)
	r.platform.mishap = mishap{failing: d.size(share+0.3, 1), hangs: pick(d, 0, 8*minute)}
	r.release(rules.ModeEnforce, failFrom(-hour, share))
	r.wait(20 * minute)
}

// rollBackWithCutover may stop all instances before it starts the target's.
func rollBackWithCutover(r *historyRun, d dice) {
	r.platform.mishap = mishap{gap: pick(d, 0, 0, d.seconds(tick, minute)), hangs: pick(d, 0, 0, 5*minute)}
	r.release(rules.ModeEnforce, pick(d, errorFault, errorFault, slowFault, crashFault, failFrom(d.seconds(minute, 15*minute), d.size(0.05, 0.6))))
	r.wait(afterWatch)
}

func changeMode(r *historyRun, d dice) {
	r.usesMode = true
	r.release(r.mode, pick(d, noFault, errorFault, errorFault, slowFault, crashFault))
	r.wait(d.seconds(afterWatch, 3*hour))
	failAfterwards(r, d)
}

func fixWithEvent(r *historyRun, d dice) {
	releaseBadVersion(r, d)
	r.wait(pick(d, d.seconds(6*minute, 25*minute), d.seconds(afterWatch, 3*hour)))
	r.release(r.mode, noFault)
	r.wait(afterWatch)
}

// seemToBeGone leaves the old version serving beside one whose series end, although no one has taken it back.
func seemToBeGone(r *historyRun, d dice) {
	from := d.seconds(2*minute, 10*minute)
	r.releaseBesideOld(pick(d,
		func(i *instance, t int) { i.down = append(i.down, span{t + from, forever}) },
		func(i *instance, t int) { i.unscraped = span{t + from, t + from + 10*minute} },
		func(i *instance, t int) { i.listed.until = t + from }, // it crashes, and discovery lists only what is ready
		func(i *instance, t int) { i.routed.until = t + from },
	))
	r.wait(defaultBake - minute)
}
