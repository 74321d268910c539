package intake

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
)

// Headers of a dead letter. It also has the event's own headers, except those with a meaning
// for the server.
const (
	HeaderReason           = "Bakewatch-Reason"
	HeaderOriginalSubject  = "Bakewatch-Subject"   // of the event
	HeaderOriginalPath     = "Bakewatch-Path"      // of an event that came over HTTP
	HeaderOriginalStream   = "Bakewatch-Stream"    // of the event
	HeaderOriginalSequence = "Bakewatch-Sequence"  // in that stream
	HeaderTruncated        = "Bakewatch-Truncated" // how much of the body is left, if not all
)

const reservedHeaderBytes = 16 << 10

// publishDeadLetter copies an event to the dead letters. A repetition within two minutes has no
// effect.
func publishDeadLetter(ctx context.Context, js jetstream.JetStream, stream string, in wire.Message, reason error) error {
	seq := strconv.FormatUint(in.Seq, 10)
	msg := newDeadLetterMessage(deadLetterSubject, in.Headers, in.Data, int(js.Conn().MaxPayload())-reservedHeaderBytes, reason.Error())
	msg.Header.Set(HeaderOriginalSubject, wire.HeaderValue(in.Subject, wire.MaxHeaderBytes))
	msg.Header.Set(HeaderOriginalStream, stream)
	msg.Header.Set(HeaderOriginalSequence, seq)
	_, err := js.PublishMsg(ctx, msg, jetstream.WithExpectStream(wire.DeadLetterStream), jetstream.WithMsgID(stream+"-"+seq))
	if err != nil {
		return fmt.Errorf("write dead letter: %w", err)
	}
	return nil
}

func newDeadLetterMessage(subject string, headers nats.Header, body []byte, maxBodyBytes int, reason string) *nats.Msg {
	msg := &nats.Msg{Subject: subject, Header: copySafeHeaders(headers), Data: body}
	if maxBodyBytes > 0 && len(body) > maxBodyBytes {
		msg.Data = body[:maxBodyBytes]
		msg.Header.Set(HeaderTruncated, fmt.Sprintf("only the first %d of %d bytes are left", maxBodyBytes, len(body)))
	}
	msg.Header.Set(HeaderReason, wire.HeaderValue(reason, wire.MaxHeaderBytes))
	return msg
}

// copySafeHeaders copies the headers that are not reserved, as long as there is room.
func copySafeHeaders(headers nats.Header) nats.Header {
	kept := nats.Header{}
	room := reservedHeaderBytes / 2
	for name, values := range headers {
		if isNATSOrBakewatchHeader(strings.ToLower(name)) && !signing.IsSignatureHeader(name) {
			continue
		}
		for _, value := range values {
			if room -= len(name) + len(value) + 4; room < 0 {
				return kept
			}
			kept[name] = append(kept[name], wire.HeaderValue(value, room))
		}
	}
	return kept
}

// isNATSOrBakewatchHeader reports whether the header has a meaning for NATS or readers of dead letters.
func isNATSOrBakewatchHeader(lower string) bool {
	return strings.HasPrefix(lower, "nats-") || strings.HasPrefix(lower, "bakewatch-") || lower == "status"
}

// DeadLetter is a refused event.
type DeadLetter struct {
	Seq       uint64    `json:"number"`
	RefusedAt time.Time `json:"at"`
	Reason    string    `json:"reason"`
	Subject   string    `json:"subject,omitempty"` // if it came over NATS
	Path      string    `json:"path,omitempty"`    // if it came over HTTP
	// IsUnverified says that the sender over HTTP could be anyone. Such an event can't be replayed.
	IsUnverified bool        `json:"unverified,omitempty"`
	Truncation   string      `json:"truncated,omitempty"` // how much of the body is left, if not all
	Headers      nats.Header `json:"headers,omitempty"`   // of the event
	Body         []byte      `json:"-"`

	originalSeq uint64 // in the events' stream
}

// ErrDeadLetterNotFound means that there is no dead letter with this number.
var ErrDeadLetterNotFound = errors.New("no such dead letter")

const (
	// maxHTTPDeadLetters is how many are kept for each path, and for all unverified senders together. So strangers can
	// neither fill the disk nor push out the events of others.
	maxHTTPDeadLetters      = 200
	maxUnverifiedBodyBytes  = 4 << 10
	unverifiedLetterSubject = "bakewatch.dead.unverified"
	httpLetterSubjectPrefix = "bakewatch.dead.http."
	deadLetterSubject       = "bakewatch.dead.deployments"
)

// StoreHTTPDeadLetter stores an event that was refused over HTTP, and returns its number.
func StoreHTTPDeadLetter(ctx context.Context, c *link.Conn, letter DeadLetter) (uint64, error) {
	subject, room := unverifiedLetterSubject, maxUnverifiedBodyBytes
	if !letter.IsUnverified {
		token, err := wire.EncodeToken(letter.Path)
		if err != nil {
			return 0, err
		}
		subject, room = httpLetterSubjectPrefix+token, int(c.NATS.MaxPayload())-reservedHeaderBytes
	}
	stream, err := c.JS.Stream(ctx, wire.DeadLetterStream)
	if err == nil {
		err = stream.Purge(ctx, jetstream.WithPurgeSubject(subject), jetstream.WithPurgeKeep(maxHTTPDeadLetters-1))
	}
	if err != nil {
		return 0, fmt.Errorf("remove old dead letters: %w", err)
	}
	msg := newDeadLetterMessage(subject, letter.Headers, letter.Body, room, letter.Reason)
	msg.Header.Set(HeaderOriginalPath, wire.HeaderValue(letter.Path, wire.MaxHeaderBytes))
	ack, err := c.JS.PublishMsg(ctx, msg, jetstream.WithExpectStream(wire.DeadLetterStream))
	if err != nil {
		return 0, fmt.Errorf("write dead letter: %w", err)
	}
	return ack.Sequence, nil
}

// ListDeadLetters returns up to limit of the newest dead letters, oldest first and without their bodies.
func ListDeadLetters(ctx context.Context, c *link.Conn, limit int) ([]DeadLetter, error) {
	stream, err := c.JS.Stream(ctx, wire.DeadLetterStream)
	if err != nil {
		return nil, fmt.Errorf("open stream %s: %w", wire.DeadLetterStream, err)
	}
	letters := []DeadLetter{}
	end, err := wire.LastSeq(ctx, stream, wire.DeadLetters)
	if err != nil || end == 0 {
		return letters, err
	}
	err = wire.Scan(ctx, stream, jetstream.OrderedConsumerConfig{HeadersOnly: true}, end, func(msg wire.Message) error {
		letters = append(letters, decodeDeadLetter(msg))
		letters = letters[max(0, len(letters)-limit):]
		return nil
	})
	return letters, err
}

// ReadDeadLetter returns a dead letter, or ErrDeadLetterNotFound.
func ReadDeadLetter(ctx context.Context, c *link.Conn, seq uint64) (DeadLetter, error) {
	in, err := readStoredMessage(ctx, c, wire.DeadLetterStream, seq)
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		err = fmt.Errorf("%w: %d", ErrDeadLetterNotFound, seq)
	}
	return decodeDeadLetter(in), err
}

// ReadOriginalEvent returns the message in the events' stream that became this dead letter. Unlike the headers
// of a dead letter, its subject and time come from the server, so they can't be forged.
func ReadOriginalEvent(ctx context.Context, c *link.Conn, letter DeadLetter) (wire.Message, error) {
	in, err := readStoredMessage(ctx, c, c.EventStream(), letter.originalSeq)
	if errors.Is(err, jetstream.ErrMsgNotFound) || err == nil && (in.Subject != letter.Subject || !bytes.HasPrefix(in.Data, letter.Body)) {
		err = fmt.Errorf("stream %s no longer has the event; if its version is still live, announce it again", c.EventStream())
	}
	return in, err
}

func readStoredMessage(ctx context.Context, c *link.Conn, streamName string, seq uint64) (wire.Message, error) {
	stream, err := c.JS.Stream(ctx, streamName)
	if err != nil {
		return wire.Message{}, fmt.Errorf("open stream %s: %w", streamName, err)
	}
	msg, err := stream.GetMsg(ctx, seq)
	if err != nil {
		return wire.Message{}, fmt.Errorf("read message %d of stream %s: %w", seq, streamName, err)
	}
	return wire.FromStored(msg), nil
}

func decodeDeadLetter(in wire.Message) DeadLetter {
	originalSeq, _ := strconv.ParseUint(in.Headers.Get(HeaderOriginalSequence), 10, 64) // none over HTTP
	return DeadLetter{
		Seq: in.Seq, RefusedAt: in.StoredAt, Reason: in.Headers.Get(HeaderReason),
		Subject: in.Headers.Get(HeaderOriginalSubject), Path: in.Headers.Get(HeaderOriginalPath),
		IsUnverified: in.Subject == unverifiedLetterSubject, Truncation: in.Headers.Get(HeaderTruncated),
		Headers: copySafeHeaders(in.Headers), Body: in.Data, originalSeq: originalSeq,
	}
}
