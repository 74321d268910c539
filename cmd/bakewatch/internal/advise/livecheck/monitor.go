package livecheck

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	recheckInterval = day
	retryInterval   = 30 * time.Minute // after an answer was missing, or a digest failed
	// confirmationDelay is how long a mistake must last until it is sent. By then its author may have fixed it.
	confirmationDelay = 5 * time.Minute
)

// RecordStore keeps what a Monitor must know after a restart.
type RecordStore interface {
	LoadRecords(ctx context.Context) (map[string][]byte, error)
	// SaveRecord deletes the record if the value is nil.
	SaveRecord(ctx context.Context, key string, value []byte) error
}

// Monitor checks each plan when it is new or has changed, and then daily. It sends each owner at most one digest a day,
// with the mistakes that no earlier one had. It is not safe for concurrent use.
type Monitor struct {
	CheckPlan func(context.Context, rules.Plan) []Finding
	Store     RecordStore
	Now       func() time.Time
	// OnFinding gets every mistake that a plan's last check didn't have, and every missing answer.
	OnFinding func(rules.Plan, Finding)
	// FormatFinding returns a line of a digest.
	FormatFinding func(rules.Plan, Finding) string
	// SendDigest sends the message to the chats of these plans. It fails if it reached none.
	SendDigest func(ctx context.Context, key string, m actions.Message, plans []rules.Plan) error

	records map[string]*record
}

// record is about a plan or an owner.
type record struct {
	PlanHash  string    `json:"hash,omitempty"`
	CheckedAt time.Time `json:"checked_at,omitzero"`
	// DueAt is when a plan is checked next, or the earliest time of an owner's next digest.
	DueAt    time.Time       `json:"due_at"`
	Mistakes []storedMistake `json:"mistakes,omitempty"`
	// IncompleteSince is set while answers are missing.
	IncompleteSince time.Time `json:"incomplete_since,omitzero"`
}

type storedMistake struct {
	ID          string    `json:"id"`
	Line        string    `json:"line,omitempty"` // of a digest; empty once it was sent
	FirstSeenAt time.Time `json:"first_seen_at"`
}

// Step does the next piece of work: it checks at most one plan, or sends one digest. The caller sets the pace.
func (m *Monitor) Step(ctx context.Context, plans []rules.Plan) (hadWork bool, err error) {
	if err := m.loadRecords(ctx); err != nil {
		return false, err
	}
	for _, isDue := range []func(rules.Plan, *record) bool{
		func(p rules.Plan, r *record) bool { return r.PlanHash != p.Hash },
		func(p rules.Plan, r *record) bool { return !m.Now().Before(r.DueAt) || m.needsConfirmation(p, r) },
	} {
		if i := slices.IndexFunc(plans, func(p rules.Plan) bool { return isDue(p, m.recordOf(planKey(p))) }); i >= 0 {
			return true, m.checkAndRecord(ctx, plans[i])
		}
	}
	if owner, isDue := m.findOwnerWithDueDigest(plans); isDue {
		return true, m.sendDigest(ctx, owner, plans)
	}
	return false, m.forgetRemovedPlans(ctx, plans)
}

// mistakeID leaves out the message, whose figures change.
func mistakeID(f Finding) string {
	return strings.Join([]string{string(f.Level), f.CheckName, f.RuleName, f.Key}, " ")
}

func (m *Monitor) checkAndRecord(ctx context.Context, plan rules.Plan) error {
	findings := m.CheckPlan(ctx, plan)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	before, now := m.recordOf(planKey(plan)), m.Now()
	after := &record{PlanHash: plan.Hash, CheckedAt: now, DueAt: now.Add(recheckInterval)}
	isIncomplete := false
	for _, f := range findings {
		mistake, isKnown := before.findMistake(mistakeID(f))
		if f.Level == LevelUnknown || f.IsMistake() && (!isKnown || before.PlanHash != plan.Hash) {
			m.OnFinding(plan, f)
		}
		if isIncomplete = isIncomplete || f.Level == LevelUnknown; !f.IsMistake() {
			continue
		}
		if !isKnown {
			mistake = storedMistake{ID: mistakeID(f), FirstSeenAt: now}
		}
		if !isKnown || mistake.Line != "" {
			mistake.Line = m.FormatFinding(plan, f)
		}
		after.Mistakes = append(after.Mistakes, mistake)
	}
	if isIncomplete { // what was sent may still be there, and mustn't be new afterwards
		after.DueAt, after.IncompleteSince = now.Add(retryInterval), cmp.Or(before.IncompleteSince, now)
		for _, mistake := range before.Mistakes {
			if _, isFound := after.findMistake(mistake.ID); !isFound && mistake.Line == "" {
				after.Mistakes = append(after.Mistakes, mistake)
			}
		}
	}
	return m.saveRecord(ctx, planKey(plan), after)
}

func (r *record) findMistake(id string) (storedMistake, bool) {
	if i := slices.IndexFunc(r.Mistakes, func(m storedMistake) bool { return m.ID == id }); i >= 0 {
		return r.Mistakes[i], true
	}
	return storedMistake{}, false
}

func planKey(p rules.Plan) string { return "plan-" + shortHash(p.File) }

func ownerKey(owner string) string { return "owner-" + shortHash(owner) }

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:12])
}
