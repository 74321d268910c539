package actions

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/release"
)

const (
	// progressPollInterval is short, because a target that is live for a moment tells an undone rollback from a slow one.
	progressPollInterval = time.Second
	// How long all answers must name the bad version. A rollback that still runs may give mixed ones.
	undoneAfter   = 4 * time.Second
	delayedAfter  = 12 * time.Second
	minBadAnswers = 3
	// stallPollInterval is longer, because that answer takes several requests.
	stallPollInterval = 5 * time.Second
)

// rollbackProgress is what the executor has said about the live version since a rollback was called.
type rollbackProgress struct {
	executor              Executor
	grant                 Grant
	lastLiveVersion       string // empty: the executor never could tell
	wasTargetLive         bool
	consecutiveBadAnswers int
	firstBadAnswerAt      time.Time
	lastAnswerAt          time.Time
	stall                 release.Stall
	stallReadAt           time.Time
}

func (p *rollbackProgress) isBadVersionLiveFor(d time.Duration) bool {
	return p.consecutiveBadAnswers >= minBadAnswers && p.lastAnswerAt.Sub(p.firstBadAnswerAt) >= d
}

// recordAnswer returns nil if the rollback can count as done: the target is live, or the executor never could tell.
func (p *rollbackProgress) recordAnswer(version string, err error) error {
	if p.lastLiveVersion == "" && errors.Is(err, ErrLiveVersionUnknowable) {
		return nil
	}
	if err != nil {
		return err
	}
	if p.grant.intent.Subject.namesNeither(version) {
		p.lastLiveVersion = ""
		return nil
	}
	p.lastLiveVersion, p.lastAnswerAt = version, time.Now()
	if p.consecutiveBadAnswers == 0 {
		p.firstBadAnswerAt = p.lastAnswerAt
	}
	if p.consecutiveBadAnswers++; version != p.grant.intent.Subject.FromVersion {
		p.consecutiveBadAnswers = 0
	}
	if version != p.grant.intent.Subject.TargetVersion {
		return fmt.Errorf("%s is still live", version)
	}
	p.wasTargetLive = true
	return nil
}

// pollDuringCall notices an undo while the executor waits for a rollout that will never finish.
func (p *rollbackProgress) pollDuringCall(ctx context.Context) {
	_ = p.recordAnswer(queryLiveVersion(ctx, p.executor))
	if p.wasTargetLive && p.isBadVersionLiveFor(delayedAfter) {
		p.grant.supervision.reportDelay(ctx, DelayBadVersionBack)
	}
	p.pollStall(ctx)
}

// pollStall tells people of a rollback that is stuck. It goes on, because they may remove the cause.
func (p *rollbackProgress) pollStall(ctx context.Context) {
	finder, ok := unwrapExecutor(p.executor).(release.StallFinder)
	if !ok || time.Since(p.stallReadAt) < stallPollInterval {
		return
	}
	stall, err := findStall(ctx, finder)
	if err != nil {
		return
	}
	p.stall, p.stallReadAt = stall, time.Now()
	if report := p.grant.supervision.OnStuck; stall.IsStuck && report != nil {
		report(ctx, stall.Text)
	}
}

// findStall returns an error if the call has ended meanwhile, which may have cut the answer short.
func findStall(ctx context.Context, finder release.StallFinder) (_ release.Stall, err error) {
	defer panics.Into(&err)
	reading, cancel := context.WithTimeout(ctx, liveVersionQueryTimeout)
	defer cancel()
	stall := finder.FindStall(reading)
	stall.Text = TruncateText(ToPrintableSingleLine(stall.Text), maxNoteLength)
	return stall, ctx.Err()
}

// waitUntilTargetIsLive waits until the target is live, after the executor reported success. If the executor
// can't tell what is live, its success counts.
func (p *rollbackProgress) waitUntilTargetIsLive(ctx context.Context) RollbackResult {
	p.lastLiveVersion, p.consecutiveBadAnswers = "", 0
	err := p.recordAnswer(queryLiveVersion(ctx, p.executor))
	for err != nil && sleepUnlessCancelled(ctx, progressPollInterval) {
		err = p.recordAnswer(queryLiveVersion(ctx, p.executor))
		switch {
		case p.wasTargetLive && p.isBadVersionLiveFor(undoneAfter):
			return RollbackResult{Status: ResultFailed, LiveVersion: p.lastLiveVersion, FailureOrDoubtReason: describeUndo(p.lastLiveVersion)}
		case p.isBadVersionLiveFor(delayedAfter):
			p.grant.supervision.reportDelay(ctx, DelayTargetNotLive)
		}
	}
	if err != nil {
		err = p.recordAnswer(queryLiveVersionAfterTimeout(ctx, p.executor))
	}
	switch {
	case err == nil:
		return RollbackResult{Status: ResultDone, LiveVersion: p.lastLiveVersion}
	case p.lastLiveVersion == "":
		return RollbackResult{Status: ResultUnknown, FailureOrDoubtReason: "The executor reported success, but the live version is unknown: " + errorSentence(err)}
	}
	return RollbackResult{Status: ResultFailed, LiveVersion: p.lastLiveVersion, FailureOrDoubtReason: fmt.Sprintf("The executor reported success, but %s is live.", p.lastLiveVersion)}
}

func describeUndo(badVersion string) string {
	return fmt.Sprintf("Something deployed %s again right after the rollback. Is auto-sync on? If so, turn it off or revert the change in Git.", badVersion)
}

// waitForInterruptedRollback returns the live version. A rollback that may still be running and can't be repeated
// gets the rest of its timeout first.
func (r RollbackRunner) waitForInterruptedRollback(ctx context.Context, x Executor, g Grant) (string, error) {
	if x.IsIdempotent() { // most of the time is for repeating it
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, g.timeout()/8)
		defer cancel()
	}
	live, err := queryLiveVersionBeforeRollback(ctx, x)
	mayBeRunning := func() bool { return err != nil || live == g.intent.Subject.FromVersion }
	waiting, cancel := context.WithTimeout(ctx, time.Until(g.supervision.IntendedAt.Add(g.timeout())))
	defer cancel()
	canSeeEnd := !errors.Is(err, ErrLiveVersionNotConfigured) && !g.intent.RunsFallbackInsteadOfRollback
	if mayBeRunning() && canSeeEnd && g.blockingNewerVersion == "" && waiting.Err() == nil {
		g.supervision.reportDelay(ctx, DelayInterrupted)
		if !x.IsIdempotent() {
			alarm := newStartAlarm(g.supervision, true)
			if !isEarlierCallRunning(waiting, x, g) {
				alarm.setObstacle("The daemon was interrupted, and nothing shows that the rollback has started. It isn't repeated, because the executor is not idempotent.")
			}
			for mayBeRunning() && sleepUnlessCancelled(waiting, progressPollInterval) {
				alarm.check(ctx)
				live, err = queryLiveVersion(ctx, x)
			}
			return live, err
		}
	}
	if err != nil {
		return r.queryLiveVersionWithRetries(ctx, x)
	}
	return live, nil
}
