package desk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/intake"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/internal/panics"
)

// A request with this method is the number of a dead letter. It needs no signature, because the event is checked
// as if it arrived for the first time.
const methodReplayDeadLetter = "dead.replay"

type deadLetterReplayReply struct {
	Result string `json:"result,omitempty"`
	Error  string `json:"error,omitempty"`
}

// ReplayFunc handles a refused event again. It says what was accepted, or fails.
type ReplayFunc func(context.Context, intake.DeadLetter) (result string, err error)

// RequestReplay asks the active daemon to handle a dead letter again, and returns its answer.
func RequestReplay(ctx context.Context, c *link.Conn, seq uint64) (string, error) {
	msg, err := c.NATS.RequestWithContext(ctx, apiSubject(c.Partition, methodReplayDeadLetter), strconv.AppendUint(nil, seq, 10))
	if errors.Is(err, nats.ErrNoResponders) && c.Partition == "" {
		if about, err := findPartitions(ctx, c.NATS, aboutRequest{}); err == nil {
			return "", fmt.Errorf("name a partition with --cluster: %s", strings.Join(about.Partitions, ", "))
		}
	}
	if err != nil {
		return "", fmt.Errorf("no active daemon answered: %w", err)
	}
	var reply deadLetterReplayReply
	if err := json.Unmarshal(msg.Data, &reply); err != nil {
		return "", fmt.Errorf("read the daemon's answer: %w", err)
	}
	if reply.Error != "" {
		return "", errors.New(reply.Error)
	}
	return reply.Result, nil
}

// ServeReplays answers RequestReplay until ctx ends. It removes the dead letters that replay accepts.
func ServeReplays(ctx context.Context, c *link.Conn, replay ReplayFunc) error {
	subject := apiSubject(c.Partition, methodReplayDeadLetter)
	subscription, err := c.NATS.Subscribe(subject, c.GuardReplies(func(msg *nats.Msg) {
		if msg.Reply == "" {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, intake.HandlerTimeout)
		defer cancel()
		result, err := replayAndRemoveDeadLetter(ctx, c, string(msg.Data), replay)
		reply := deadLetterReplayReply{Result: result}
		if err != nil {
			reply.Error = err.Error()
		}
		text, _ := json.Marshal(reply) // strings never fail
		_ = msg.Respond(text)          // the client reports a missing answer
	}))
	if err != nil {
		return fmt.Errorf("subscribe to %s: %w", subject, err)
	}
	context.AfterFunc(ctx, func() { _ = subscription.Unsubscribe() })
	return nil
}

func replayAndRemoveDeadLetter(ctx context.Context, c *link.Conn, number string, replay ReplayFunc) (result string, err error) {
	defer panics.Into(&err) // a panic may be why the event is a dead letter
	seq, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		return "", intake.ErrDeadLetterNotFound
	}
	letter, err := intake.ReadDeadLetter(ctx, c, seq)
	if err != nil {
		return "", err
	}
	if result, err = replay(ctx, letter); err != nil {
		return "", err
	}
	c.Log.Info("dead letter replayed", slog.Uint64("dead_letter", seq), slog.String("result", result))
	stream, err := c.JS.Stream(ctx, wire.DeadLetterStream)
	if err == nil {
		err = stream.DeleteMsg(ctx, seq)
	}
	if err != nil {
		c.Log.Warn("can't remove replayed dead letter", slog.Uint64("dead_letter", seq), slog.Any("error", err))
	}
	return result, nil
}
