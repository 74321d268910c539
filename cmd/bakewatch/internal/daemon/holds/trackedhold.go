package holds

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	holdReminderInterval   = 4 * time.Hour
	holdMessageRetryPeriod = 10 * time.Minute
	// maxHoldReviewOutage outlasts a weekend. It ends the reminders about a cluster or an executor that is gone for good.
	maxHoldReviewOutage = 72 * time.Hour
)

// trackedHold is a hold, and what people were told about it. The rollback's own message tells them first.
type trackedHold struct {
	actions.Hold
	Status           actions.HoldStatus `json:"status"`                 // of the last review that worked
	FailingSince     time.Time          `json:"failing_since,omitzero"` // zero if the last review worked
	WasDoubtReported bool               `json:"doubt_reported,omitempty"`
	LastMessageAt    time.Time          `json:"last_message_at"`
	MessageCount     int                `json:"messages,omitempty"`
	PendingMessage   *actions.Message   `json:"pending,omitempty"`
	NotifiedChannels []string           `json:"notified,omitempty"` // of PendingMessage
}

func (h *trackedHold) hasEnded() bool { return !h.Status.IsHeld && h.Status.Text != "" }

// canBeForgotten keeps a hold that was never seen for as long as its rollback may still make it.
func (h *trackedHold) canBeForgotten(now time.Time) bool {
	return h.PendingMessage == nil && (h.hasEnded() || !h.Status.IsHeld && h.FailingSince.IsZero() && now.After(h.RollbackEndsBy))
}

// applyReview sets PendingMessage if one is due. Reminders go on while reviews fail.
func (h *trackedHold) applyReview(status actions.HoldStatus, reviewErr error, now time.Time) {
	switch {
	case reviewErr == nil:
		if h.Status.IsHeld && !status.IsHeld {
			status.Text = cmp.Or(status.Text, "It was resumed, deleted or taken over by hand. Bakewatch leaves it as it is.")
		}
		h.Status, h.FailingSince = status, time.Time{}
	case h.FailingSince.IsZero():
		h.FailingSince = now
	case now.Sub(h.FailingSince) >= maxHoldReviewOutage:
		h.Status = actions.HoldStatus{Text: fmt.Sprintf("This is the last reminder. Resume it yourself, because Bakewatch can't: %v.", reviewErr)}
		h.setMessage(now, "hold", actions.LevelWarning, "may still hold", h.Status.Text)
		return
	}
	isReminderDue := now.Sub(h.LastMessageAt) >= holdReminderInterval
	age := rules.Duration(cmp.Or(now.Sub(h.StartedAt).Truncate(time.Minute), now.Sub(h.StartedAt).Round(time.Second)))
	cause := fmt.Sprintf("The hold began %s ago. Details: bakewatch show %s", age, h.Intent.Subject.WatchID)
	switch {
	case h.hasEnded():
		h.setMessage(now, "hold-ended", actions.LevelGood, "no longer holds", h.Status.Text)
	case reviewErr != nil && isReminderDue:
		h.setMessage(now, "hold", actions.LevelWarning, "may still hold", fmt.Sprintf("Bakewatch can't check or resume it: %v.", reviewErr), h.Status.Text, cause)
	case h.Status.IsHeld && (isReminderDue || h.Status.Doubt != "" && !h.WasDoubtReported):
		h.WasDoubtReported = h.WasDoubtReported || h.Status.Doubt != ""
		h.setMessage(now, "hold", actions.LevelWarning, "still holds", h.Status.Doubt, h.Status.Text, cause)
	}
}

func (h *trackedHold) setMessage(now time.Time, topic string, level actions.MessageLevel, verb string, lines ...string) {
	subject := h.Intent.Subject
	h.LastMessageAt, h.MessageCount, h.NotifiedChannels = now, h.MessageCount+1, nil
	h.PendingMessage = &actions.Message{
		Topic: topic, Level: level, Audience: actions.AudienceChat, At: now, ProblemID: "hold-" + h.Intent.IdempotencyKey,
		Service: subject.Service, Environment: subject.Environment, Version: subject.FromVersion, Target: subject.TargetVersion,
		Title: fmt.Sprintf("The rollback of %s (%s) %s %s", subject.Service, subject.Environment, verb, h.HeldObject),
		Lines: slices.DeleteFunc(lines, func(line string) bool { return line == "" }),
	}
}
