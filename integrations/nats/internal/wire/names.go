// Package wire has what all jobs on NATS share: the names of streams and subjects, reading a stream, and retries.
package wire

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"
)

// Streams of Bakewatch. link.Config.ExistingEventStream can replace DefaultEventStream.
const (
	DefaultEventStream = "DEPLOYMENTS"
	JournalStream      = "BAKEWATCH_JOURNAL"
	FactStream         = "BAKEWATCH_FACTS"
	DeadLetterStream   = "BAKEWATCH_DEAD"
)

// Subjects of Bakewatch's streams and API.
const (
	JournalPrefix = "bakewatch.journal."
	FactPrefix    = "bakewatch.fact."
	DeadLetters   = "bakewatch.dead.>"
	APIPrefix     = "bakewatch.api"
	VerdictPrefix = "bakewatch.verdict."
)

// These subjects end in <environment>.<service> like those of events, so that NATS can grant the same permissions.
const (
	ReadyPrefix    = "bakewatch.ready."
	EvidencePrefix = "bakewatch.evidence."
	EventPrefix    = "deployments."
)

// Each prefix is followed by the environment and the service, so that NATS permissions can say who may reply for
// which service. Only rollbacks match "rollback.>", so a tool can't mistake another message for one.
const (
	RollbackPrefix    = "rollback."
	LiveVersionPrefix = "rollback-live."
	ToolReplyPrefix   = "rollback-reply."
)

// MaxTokenLength is well below the server's limit for a subject.
const MaxTokenLength = 512

// EncodeToken returns the key as a valid token of a subject. Bytes other than letters,
// digits, minus and underscore become =XX.
func EncodeToken(key string) (string, error) {
	var b strings.Builder
	for _, c := range []byte(key) {
		if isTokenCharacter(c) {
			b.WriteByte(c)
			continue
		}
		fmt.Fprintf(&b, "=%02x", c)
	}
	switch {
	case b.Len() == 0:
		return "=", nil // a token must not be empty
	case b.Len() > MaxTokenLength:
		return "", errors.New("the key is too long")
	}
	return b.String(), nil
}

// DecodeToken is the inverse of EncodeToken.
func DecodeToken(token string) (string, error) {
	if token == "=" {
		return "", nil
	}
	return url.PathUnescape(strings.ReplaceAll(strings.ReplaceAll(token, "%", "%25"), "=", "%"))
}

func isTokenCharacter(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '-' || c == '_'
}

// IsToken reports whether the name can be part of a subject as it is.
func IsToken(name string) bool {
	return name != "" && !slices.ContainsFunc([]byte(name), func(c byte) bool { return !isTokenCharacter(c) })
}

// AppendPartition returns the name as it is if there are no partitions.
func AppendPartition(name, separator, partition string) string {
	if partition == "" {
		return name
	}
	return name + separator + partition
}

// MaxHeaderBytes limits texts in headers.
const MaxHeaderBytes = 1 << 10

// HeaderValue returns the text on one line, cut to maxBytes.
func HeaderValue(text string, maxBytes int) string {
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
