package nats

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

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
	allDeadLetterSubjects   = "bakewatch.dead.>"
)

// StoreHTTPDeadLetter stores an event that was refused over HTTP, and returns its number.
func (c *Conn) StoreHTTPDeadLetter(ctx context.Context, letter DeadLetter) (uint64, error) {
	subject, room := unverifiedLetterSubject, maxUnverifiedBodyBytes
	if !letter.IsUnverified {
		token, err := encodeKeyAsToken(letter.Path)
		if err != nil {
			return 0, err
		}
		subject, room = httpLetterSubjectPrefix+token, int(c.nc.MaxPayload())-reservedHeaderBytes
	}
	stream, err := c.js.Stream(ctx, DeadLetterStreamName)
	if err == nil {
		err = stream.Purge(ctx, jetstream.WithPurgeSubject(subject), jetstream.WithPurgeKeep(maxHTTPDeadLetters-1))
	}
	if err != nil {
		return 0, fmt.Errorf("remove old dead letters: %w", err)
	}
	msg := newDeadLetterMessage(subject, letter.Headers, letter.Body, room, letter.Reason)
	msg.Header.Set(DeadLetterHeaderOriginalPath, sanitizeAndTruncateHeaderValue(letter.Path, maxHeaderValueBytes))
	ack, err := c.js.PublishMsg(ctx, msg, jetstream.WithExpectStream(DeadLetterStreamName))
	if err != nil {
		return 0, fmt.Errorf("write dead letter: %w", err)
	}
	return ack.Sequence, nil
}

// ListDeadLetters returns up to limit of the newest dead letters, oldest first and without their bodies.
func (c *Conn) ListDeadLetters(ctx context.Context, limit int) ([]DeadLetter, error) {
	stream, err := c.js.Stream(ctx, DeadLetterStreamName)
	if err != nil {
		return nil, fmt.Errorf("open stream %s: %w", DeadLetterStreamName, err)
	}
	letters := []DeadLetter{}
	end, err := lastSeqForSubject(ctx, stream, allDeadLetterSubjects)
	if err != nil || end == 0 {
		return letters, err
	}
	err = scanStreamUpToSeq(ctx, stream, jetstream.OrderedConsumerConfig{HeadersOnly: true}, end, func(msg ReceivedMessage) error {
		letters = append(letters, decodeDeadLetter(msg))
		letters = letters[max(0, len(letters)-limit):]
		return nil
	})
	return letters, err
}

// ReadDeadLetter returns a dead letter, or ErrDeadLetterNotFound.
func (c *Conn) ReadDeadLetter(ctx context.Context, seq uint64) (DeadLetter, error) {
	in, err := c.readStoredMessage(ctx, DeadLetterStreamName, seq)
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		err = fmt.Errorf("%w: %d", ErrDeadLetterNotFound, seq)
	}
	return decodeDeadLetter(in), err
}

// ReadOriginalEvent returns the message in the events' stream that became this dead letter. Unlike the headers
// of a dead letter, its subject and time come from the server, so they can't be forged.
func (c *Conn) ReadOriginalEvent(ctx context.Context, letter DeadLetter) (ReceivedMessage, error) {
	in, err := c.readStoredMessage(ctx, c.cfg.eventStreamName(), letter.originalSeq)
	if errors.Is(err, jetstream.ErrMsgNotFound) || err == nil && (in.Subject != letter.Subject || !bytes.HasPrefix(in.Data, letter.Body)) {
		err = fmt.Errorf("stream %s no longer has the event; if its version is still live, announce it again", c.cfg.eventStreamName())
	}
	return in, err
}

func (c *Conn) readStoredMessage(ctx context.Context, streamName string, seq uint64) (ReceivedMessage, error) {
	stream, err := c.js.Stream(ctx, streamName)
	if err != nil {
		return ReceivedMessage{}, fmt.Errorf("open stream %s: %w", streamName, err)
	}
	msg, err := stream.GetMsg(ctx, seq)
	if err != nil {
		return ReceivedMessage{}, fmt.Errorf("read message %d of stream %s: %w", seq, streamName, err)
	}
	return fromStored(msg), nil
}

func decodeDeadLetter(in ReceivedMessage) DeadLetter {
	originalSeq, _ := strconv.ParseUint(in.Headers.Get(DeadLetterHeaderOriginalSequence), 10, 64) // none over HTTP
	return DeadLetter{
		Seq: in.Seq, RefusedAt: in.StoredAt, Reason: in.Headers.Get(DeadLetterHeaderReason),
		Subject: in.Headers.Get(DeadLetterHeaderOriginalSubject), Path: in.Headers.Get(DeadLetterHeaderOriginalPath),
		IsUnverified: in.Subject == unverifiedLetterSubject, Truncation: in.Headers.Get(DeadLetterHeaderTruncated),
		Headers: copySafeHeaders(in.Headers), Body: in.Data, originalSeq: originalSeq,
	}
}
