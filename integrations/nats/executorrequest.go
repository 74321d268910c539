package nats

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/rules"
)

const maxWaitingToolMessages = 1 << 14

// toolRequest is one request to the deployment tool. It has its own connection, because NATS reports a missing
// permission to the connection, without saying which request it was for.
type toolRequest struct {
	conn                  *nats.Conn
	subject, replySubject string
	messages              chan *nats.Msg // of all subscriptions, in the order of arrival
}

// prepareRequest connects and subscribes to the replies, and to progress if that is set. The caller closes the connection.
func (e *executor) prepareRequest(ctx context.Context, subjectPrefix, progress string) (*toolRequest, error) {
	var tokens []string
	for _, name := range []string{e.rollback.Environment, e.rollback.Service} {
		if !rules.IsValidName(name) {
			return nil, actions.MarkErrorPermanent(fmt.Errorf("%q can't be part of a subject", name))
		}
		tokens = append(tokens, strings.ReplaceAll(name, ".", "%2E"))
	}
	conn, err := e.connect(ctx)
	if err != nil {
		return nil, classifyErrorBeforeDelivery(err)
	}
	lane := strings.Join(tokens, ".")
	r := &toolRequest{
		conn: conn, subject: subjectPrefix + lane, replySubject: wire.ToolReplyPrefix + lane + "." + rand.Text(),
		messages: make(chan *nats.Msg, maxWaitingToolMessages),
	}
	if err = r.subscribe(ctx, r.replySubject); err == nil && progress != "" {
		err = r.subscribe(ctx, progress)
	}
	if err != nil {
		conn.Close()
		return nil, classifyErrorBeforeDelivery(err)
	}
	return r, nil
}

func (f *executorFactory) connect(ctx context.Context) (_ *nats.Conn, err error) {
	cfg := f.server
	if cfg.IsEmbedded() {
		if cfg, err = ConfigForDaemonUsingStoreDir(cfg.StoreDir); err != nil {
			return nil, err
		}
	}
	cfg.Log, cfg.Timeout = f.log, executorConnectTimeout
	conn, err := StartOrConnectWithoutStreamCheck(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return conn.RawConn(), nil
}

func (r *toolRequest) subscribe(ctx context.Context, subject string) error {
	_, err := r.conn.ChanSubscribe(subject, r.messages)
	if err == nil {
		err = r.waitForServer(ctx)
	}
	if err != nil {
		return fmt.Errorf("subscribe to %s: %w", subject, err)
	}
	return nil
}

// send returns nil if the request may have reached the tool.
func (r *toolRequest) send(ctx context.Context, body any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return actions.MarkErrorPermanent(fmt.Errorf("encode the request: %w", err))
	}
	if err := ctx.Err(); err != nil {
		return actions.MarkErrorSafeToRetry(err)
	}
	if err = r.conn.PublishRequest(r.subject, r.replySubject, data); err == nil {
		err = r.waitForServer(ctx)
	}
	if isRefusal(err) || errors.Is(err, nats.ErrReconnectBufExceeded) {
		return classifyErrorBeforeDelivery(fmt.Errorf("send the request: %w", err))
	}
	return nil
}

// waitForServer returns nil once the server has accepted everything that was sent.
func (r *toolRequest) waitForServer(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	if err := r.conn.FlushWithContext(ctx); err != nil {
		return err
	}
	if err := r.conn.LastError(); errors.Is(err, nats.ErrPermissionViolation) {
		return fmt.Errorf("%w; allow that for Bakewatch's NATS user", err)
	}
	return nil
}

// checkSomeoneIsSubscribed returns an error if the message is the server's "no responders".
func (r *toolRequest) checkSomeoneIsSubscribed(m *nats.Msg) error {
	if m.Subject == r.replySubject && len(m.Data) == 0 && m.Header.Get("Status") == "503" {
		return fmt.Errorf("no tool is subscribed to %s", r.subject)
	}
	return nil
}

func isRefusal(err error) bool {
	return errors.Is(err, nats.ErrPermissionViolation) || errors.Is(err, nats.ErrAuthorization) || errors.Is(err, nats.ErrMaxPayload)
}

func classifyErrorBeforeDelivery(err error) error {
	if isRefusal(err) {
		return actions.MarkErrorPermanent(err)
	}
	return actions.MarkErrorSafeToRetry(err)
}
