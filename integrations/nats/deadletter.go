package nats

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/signing"
)

// Headers of a dead letter. It also has the event's own headers, except those with a meaning
// for the server.
const (
	DeadLetterHeaderReason           = "Bakewatch-Reason"
	DeadLetterHeaderOriginalSubject  = "Bakewatch-Subject"   // of the event
	DeadLetterHeaderOriginalPath     = "Bakewatch-Path"      // of an event that came over HTTP
	DeadLetterHeaderOriginalStream   = "Bakewatch-Stream"    // of the event
	DeadLetterHeaderOriginalSequence = "Bakewatch-Sequence"  // in that stream
	DeadLetterHeaderTruncated        = "Bakewatch-Truncated" // how much of the body is left, if not all
)

const (
	reservedHeaderBytes = 16 << 10
	maxHeaderValueBytes = 1 << 10
)

// publishDeadLetter copies an event to the dead letters. A repetition within two minutes has no
// effect.
func publishDeadLetter(ctx context.Context, js jetstream.JetStream, maxPayload int, stream string, in ReceivedMessage, reason error) error {
	seq := strconv.FormatUint(in.Seq, 10)
	msg := newDeadLetterMessage(deadLetterSubject, in.Headers, in.Data, maxPayload-reservedHeaderBytes, reason.Error())
	msg.Header.Set(DeadLetterHeaderOriginalSubject, sanitizeAndTruncateHeaderValue(in.Subject, maxHeaderValueBytes))
	msg.Header.Set(DeadLetterHeaderOriginalStream, stream)
	msg.Header.Set(DeadLetterHeaderOriginalSequence, seq)
	_, err := js.PublishMsg(ctx, msg, jetstream.WithExpectStream(DeadLetterStreamName), jetstream.WithMsgID(stream+"-"+seq))
	if err != nil {
		return fmt.Errorf("write dead letter: %w", err)
	}
	return nil
}

func newDeadLetterMessage(subject string, headers nats.Header, body []byte, maxBodyBytes int, reason string) *nats.Msg {
	msg := &nats.Msg{Subject: subject, Header: copySafeHeaders(headers), Data: body}
	if maxBodyBytes > 0 && len(body) > maxBodyBytes {
		msg.Data = body[:maxBodyBytes]
		msg.Header.Set(DeadLetterHeaderTruncated, fmt.Sprintf("only the first %d of %d bytes are left", maxBodyBytes, len(body)))
	}
	msg.Header.Set(DeadLetterHeaderReason, sanitizeAndTruncateHeaderValue(reason, maxHeaderValueBytes))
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
			kept[name] = append(kept[name], sanitizeAndTruncateHeaderValue(value, room))
		}
	}
	return kept
}

// isNATSOrBakewatchHeader reports whether the header has a meaning for NATS or readers of dead letters.
func isNATSOrBakewatchHeader(lower string) bool {
	return strings.HasPrefix(lower, "nats-") || strings.HasPrefix(lower, "bakewatch-") || lower == "status"
}

// sanitizeAndTruncateHeaderValue returns the text on one line, cut to maxBytes.
func sanitizeAndTruncateHeaderValue(text string, maxBytes int) string {
	line := strings.Map(func(r rune) rune {
		if r < ' ' || r == utf8.RuneError {
			return ' '
		}
		return r
	}, text)
	if len(line) <= maxBytes {
		return line
	}
	return strings.ToValidUTF8(line[:max(0, maxBytes-3)], "") + "…"
}
