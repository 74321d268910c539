package nats

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
)

// rollbackStatus is the tool's reply to a rollback, or a later message about its progress.
type rollbackStatus struct {
	State           string `json:"state"`
	IdempotencyKey  string `json:"key"`
	ProgressSubject string `json:"progress"`
	LiveVersion     string `json:"live"`
	Reason          string `json:"reason"`
	Stream          string `json:"stream"` // only in the acknowledgement of a stream that stores the subject
}

// requestedRollback follows a rollback whose request was sent.
type requestedRollback struct {
	*executor
	request         *toolRequest
	key             string
	isRunning       bool
	progressSubject string // named by the tool
	lastReason      string // of a running rollback
	lastProblem     string // may explain why no outcome arrives
}

func (r *requestedRollback) waitForOutcome(ctx context.Context) error {
	silence := time.NewTicker(time.Duration(r.options.ReplyTimeout))
	defer silence.Stop()
	for {
		select {
		case <-ctx.Done():
			return r.newNoOutcomeError()
		case <-silence.C:
			if len(r.request.messages) > 0 && !r.isRunning {
				continue // this process was paused, not the tool
			}
			// NATS doesn't repeat messages, so the outcome may have been missed. The runner asks an idempotent tool again.
			if !r.isRunning || r.IsIdempotent() && r.request.conn.Stats().Reconnects > 0 {
				return r.newNoOutcomeError()
			}
			if live, _ := r.LiveVersion(ctx); rules.IsSameVersion(live, r.rollback.TargetVersion) {
				return nil
			}
		case m := <-r.request.messages:
			if err := r.request.checkSomeoneIsSubscribed(m); err != nil && !r.isRunning {
				return actions.MarkErrorPermanent(err)
			}
			status, ok := r.readStatus(m)
			if !ok {
				continue
			}
			if status.State != "running" {
				return r.finalStatusError(status)
			}
			r.recordProgress(ctx, status)
			silence.Reset(time.Duration(r.options.ReplyTimeout))
		}
	}
}

// readStatus returns false unless the message is a status of this rollback. Other subscribers may reply too, and
// rollbacks may share a subject for progress.
func (r *requestedRollback) readStatus(m *nats.Msg) (status rollbackStatus, ok bool) {
	err := json.Unmarshal(m.Data, &status)
	switch {
	case status.IdempotencyKey != r.key && (status.IdempotencyKey != "" || m.Subject != r.request.replySubject):
		if m.Subject == r.progressSubject || m.Subject == r.request.replySubject {
			r.lastProblem = "a message without this rollback's key was ignored"
		}
	case status.State == "" && status.Stream != "":
		r.lastProblem = fmt.Sprintf("stream %s stores the request, so a tool may still get it", excerptToolText(status.Stream))
	case err != nil || !slices.Contains([]string{"running", "done", "failed", "unknown"}, status.State):
		r.lastProblem = `a reply was ignored, because it must be {"state": "…"} with running, done, failed or unknown`
	default:
		return status, true
	}
	return status, false
}

// recordProgress subscribes to the first subject that the tool names. Nothing is ever published there: the tool
// could name a subject on which only Bakewatch may publish.
func (r *requestedRollback) recordProgress(ctx context.Context, status rollbackStatus) {
	if reason := excerptToolText(status.Reason); !r.isRunning || reason != r.lastReason {
		r.log.Info("the rollback is running", "watch", r.rollback.WatchID, "service", r.rollback.Service, "progress", reason)
		r.isRunning, r.lastReason = true, reason
	}
	subject := status.ProgressSubject
	if subject == "" || subject == r.request.replySubject || r.progressSubject != "" {
		return
	}
	r.progressSubject = subject
	switch {
	case !server.IsValidLiteralSubject(subject) || !isValidProgressFilter(subject):
		r.lastProblem = fmt.Sprintf("%q can't be a subject for progress", excerptToolText(subject))
	case !server.SubjectsCollide(subject, r.options.ProgressSubjects):
		r.lastProblem = fmt.Sprintf("early messages on %s are missed unless the executor's progress covers it", subject)
		if err := r.request.subscribe(ctx, subject); err != nil {
			r.lastProblem = err.Error()
		}
	}
}

func (r *requestedRollback) finalStatusError(status rollbackStatus) error {
	reported := fmt.Sprintf("the tool on %s reported %q", r.request.subject, status.State)
	err := fmt.Errorf("%s: %s", reported, cmp.Or(excerptToolText(status.Reason), "no reason given"))
	switch {
	case status.State == "failed":
		return actions.MarkErrorPermanent(err)
	case status.State != "done":
		return actions.MarkErrorOutcomeUnknown(err)
	case r.rollback.TargetVersion == "": // a plan's `otherwise` leaves the version as it is
	case status.LiveVersion != "" && !versionname.MayMean(status.LiveVersion, r.rollback.TargetVersion):
		return actions.MarkErrorOutcomeUnknown(fmt.Errorf("%s, but %q is live", reported, excerptToolText(status.LiveVersion)))
	}
	return nil
}

func (r *requestedRollback) newNoOutcomeError() error {
	text := fmt.Sprintf("no tool replied on %s", r.request.subject)
	if r.isRunning {
		text = fmt.Sprintf("the tool on %s reported no outcome after %q", r.request.subject, cmp.Or(r.lastReason, "running"))
	}
	switch {
	case r.request.conn.Stats().Reconnects > 0 || !r.request.conn.IsConnected():
		text += ": the connection to NATS was interrupted"
	case r.lastProblem != "":
		text += ": " + r.lastProblem
	case !r.isRunning:
		text += ": its subscriber only listens, is slow, or may not publish on " + wire.ToolReplyPrefix + ">"
	}
	return actions.MarkErrorOutcomeUnknown(errors.New(text))
}

func excerptToolText(text string) string {
	return actions.TruncateText(actions.ToPrintableSingleLine(text), 300)
}
