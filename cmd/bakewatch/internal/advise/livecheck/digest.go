package livecheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	digestInterval = day
	maxDigestLines = 20
	// maxWaitForAnswers is how long a digest waits for an incomplete check. What that finds later would wait a day.
	maxWaitForAnswers = 2 * time.Hour
	// maxFindingAge is how old a check may be for a digest. It leaves time to check thousands of plans again.
	maxFindingAge = 6 * time.Hour
)

func (m *Monitor) isDigestAllowed(p rules.Plan) bool {
	return !m.Now().Before(m.recordOf(ownerKey(p.Owner)).DueAt)
}

// needsConfirmation reports whether a digest waits for another check of the plan.
func (m *Monitor) needsConfirmation(p rules.Plan, r *record) bool {
	return slices.ContainsFunc(r.Mistakes, func(mistake storedMistake) bool {
		confirmableAt := mistake.FirstSeenAt.Add(confirmationDelay)
		isUnconfirmedOrOld := r.CheckedAt.Before(confirmableAt) || m.Now().Sub(r.CheckedAt) > maxFindingAge
		return mistake.Line != "" && isUnconfirmedOrOld && !m.Now().Before(confirmableAt) && m.isDigestAllowed(p)
	})
}

func (r *record) isConfirmedAndUnsent(mistake storedMistake) bool {
	return mistake.Line != "" && r.CheckedAt.Sub(mistake.FirstSeenAt) >= confirmationDelay
}

func (r *record) confirmedLines() (lines []string) {
	for _, mistake := range r.Mistakes {
		if r.isConfirmedAndUnsent(mistake) {
			lines = append(lines, mistake.Line)
		}
	}
	return lines
}

// findOwnerWithDueDigest waits until all of an owner's mistakes are confirmed, so that none misses the digest by a minute.
func (m *Monitor) findOwnerWithDueDigest(plans []rules.Plan) (owner string, isDue bool) {
	hasNews, mustWait := map[string]bool{}, map[string]bool{}
	for _, plan := range plans {
		r := m.recordOf(planKey(plan))
		if m.Now().Sub(r.IncompleteSince) < maxWaitForAnswers {
			mustWait[plan.Owner] = true
		}
		for _, mistake := range r.Mistakes {
			if r.isConfirmedAndUnsent(mistake) {
				hasNews[plan.Owner] = true
			} else if mistake.Line != "" {
				mustWait[plan.Owner] = true
			}
		}
	}
	for _, plan := range plans {
		if hasNews[plan.Owner] && !mustWait[plan.Owner] && m.isDigestAllowed(plan) {
			return plan.Owner, true
		}
	}
	return "", false
}

// sendDigest records the digest first: after a crash in between, it comes a day late rather than twice.
func (m *Monitor) sendDigest(ctx context.Context, owner string, all []rules.Plan) error {
	var plans []rules.Plan
	var lines []string
	for _, plan := range all {
		if own := m.recordOf(planKey(plan)).confirmedLines(); plan.Owner == owner && len(own) > 0 {
			plans, lines = append(plans, plan), append(lines, own...)
		}
	}
	now := m.Now()
	if err := m.saveRecord(ctx, ownerKey(owner), &record{DueAt: now.Add(digestInterval)}); err != nil {
		return err
	}
	key := fmt.Sprintf("digest-%s-%s", shortHash(owner+strings.Join(lines, "\n")), now.UTC().Format(time.DateOnly))
	if err := m.SendDigest(ctx, key, newDigestMessage(plans, lines, now), plans); err != nil {
		return errors.Join(fmt.Errorf("send the digest of %s: %w", owner, err), m.saveRecord(ctx, ownerKey(owner), &record{DueAt: now.Add(retryInterval)}))
	}
	var errs []error
	for _, plan := range plans {
		r := m.recordOf(planKey(plan))
		for i, mistake := range r.Mistakes {
			if r.isConfirmedAndUnsent(mistake) {
				r.Mistakes[i].Line = ""
			}
		}
		errs = append(errs, m.saveRecord(ctx, planKey(plan), r))
	}
	return errors.Join(errs...)
}

func newDigestMessage(plans []rules.Plan, lines []string, now time.Time) actions.Message {
	m := actions.Message{
		Topic: "plan-digest", Level: actions.LevelWarning, Audience: actions.AudienceChat, At: now, Owner: plans[0].Owner,
		Title: fmt.Sprintf("%s in the plans of %s", quantity.FormatCountWithNoun(float64(len(lines)), "new problems"), plans[0].Owner),
		Lines: slices.Clone(lines[:min(len(lines), maxDigestLines)]),
	}
	if len(plans) == 1 {
		m.Service = plans[0].Service
	}
	if more := len(lines) - len(m.Lines); more > 0 {
		m.Lines = append(m.Lines, fmt.Sprintf("And %d more.", more))
	}
	m.Lines = append(m.Lines, "The plans stay active, and you won't be reminded. To see all problems: bakewatch check --live")
	return m
}
