package nats

import (
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	journalSubjectPrefix         = "bakewatch.journal."
	factStoreSubjectPrefix       = "bakewatch.fact."
	deadLetterSubject            = "bakewatch.dead.deployments"
	apiSubjectPrefix             = "bakewatch.api"
	promotionAdviceSubjectPrefix = "bakewatch.verdict."
)

const laneSubjectTokenLength = 26 // 130 bits of the hash

// laneSubjectToken returns the part of a subject that identifies a lane. It is a hash,
// because names can contain characters that are not allowed in subjects.
func laneSubjectToken(lane rules.LaneID) string {
	sum := sha256.Sum256([]byte(lane.Environment + "\x00" + lane.Service + "\x00" + lane.FeatureFlag))
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum[:]))[:laneSubjectTokenLength]
}

func entrySubject(token string, kind watcher.EntryKind) string {
	return journalSubjectPrefix + token + "." + string(kind)
}

func laneSubjectFilter(token string) string { return journalSubjectPrefix + token + ".>" }

// parseLaneTokenAndEntryKind is the inverse of entrySubject.
func parseLaneTokenAndEntryKind(subject string) (token string, kind watcher.EntryKind, ok bool) {
	rest, ok := strings.CutPrefix(subject, journalSubjectPrefix)
	if !ok {
		return "", "", false
	}
	token, name, ok := strings.Cut(rest, ".")
	return token, watcher.EntryKind(name), ok && len(token) == laneSubjectTokenLength && isValidSubjectToken(name)
}

const maxEncodedKeyLength = 512 // well below the server's limit for a subject

// encodeKeyAsToken returns the key as a valid token of a subject. Bytes other than letters,
// digits, minus and underscore become =XX.
func encodeKeyAsToken(key string) (string, error) {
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
	case b.Len() > maxEncodedKeyLength:
		return "", errors.New("the key is too long")
	}
	return b.String(), nil
}

// decodeKeyFromToken is the inverse of encodeKeyAsToken.
func decodeKeyFromToken(token string) (string, error) {
	if token == "=" {
		return "", nil
	}
	return url.PathUnescape(strings.ReplaceAll(strings.ReplaceAll(token, "%", "%25"), "=", "%"))
}

func isTokenCharacter(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '-' || c == '_'
}

func isValidSubjectToken(name string) bool {
	for _, c := range []byte(name) {
		if !isTokenCharacter(c) {
			return false
		}
	}
	return name != ""
}

// redactURLs removes the passwords from comma-separated URLs.
func redactURLs(urls string) string {
	parts := strings.Split(urls, ",")
	for i, part := range parts {
		u, err := url.Parse(strings.TrimSpace(part))
		if err != nil {
			parts[i] = "(invalid URL)"
			continue
		}
		if u.User != nil {
			u.User = url.User("xxxxx") // a user name without a password can be a token
		}
		parts[i] = u.String()
	}
	return strings.Join(parts, ",")
}
