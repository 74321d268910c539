package journal

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"reflect"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const laneSubjectTokenLength = 26 // 130 bits of the hash

// laneSubjectToken returns the part of a subject that identifies a lane. It is a hash,
// because names can contain characters that are not allowed in subjects.
func laneSubjectToken(lane rules.LaneID) string {
	sum := sha256.Sum256([]byte(lane.Environment + "\x00" + lane.Service + "\x00" + lane.FeatureFlag))
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum[:]))[:laneSubjectTokenLength]
}

// EntrySubject returns the subject of a lane's entries of one kind.
func EntrySubject(token string, kind watcher.EntryKind) string {
	return wire.JournalPrefix + token + "." + string(kind)
}

func laneSubjectFilter(token string) string { return wire.JournalPrefix + token + ".>" }

// ParseSubject is the inverse of EntrySubject.
func ParseSubject(subject string) (token string, kind watcher.EntryKind, ok bool) {
	rest, ok := strings.CutPrefix(subject, wire.JournalPrefix)
	if !ok {
		return "", "", false
	}
	token, name, ok := strings.Cut(rest, ".")
	return token, watcher.EntryKind(name), ok && len(token) == laneSubjectTokenLength && wire.IsToken(name)
}

func hashEntryBody(body []byte) string {
	sum := sha256.Sum256(body)
	return hex.EncodeToString(sum[:])
}

// Decode returns a *DamagedEntryError if the message is not a valid entry.
func Decode(subject string, seq uint64, body []byte) (watcher.Entry, error) {
	damaged := func(err error) error { return &DamagedEntryError{Seq: seq, Subject: subject, Err: err} }
	token, kind, ok := ParseSubject(subject)
	if !ok {
		return watcher.Entry{}, damaged(errors.New("the subject is invalid"))
	}
	var decoded struct {
		watcher.Entry
		PlanDecoder *rules.PlanDecoder `json:"plan"`
	}
	if err := json.Unmarshal(body, &decoded); err != nil {
		return watcher.Entry{}, damaged(err)
	}
	e := decoded.Entry
	e.Plan = decoded.PlanDecoder.Plan()
	switch {
	case laneSubjectToken(e.Lane) != token:
		return watcher.Entry{}, damaged(fmt.Errorf("the subject belongs to another lane than %s", e.Lane))
	case e.Kind != kind:
		return watcher.Entry{}, damaged(fmt.Errorf("the kind is %q in the subject, but %q in the entry", kind, e.Kind))
	}
	e.Seq, e.Hash = seq, hashEntryBody(body)
	return e.WithFormerFactsFilled(), nil
}

// DamagedEntryError says that a message in the journal is not a valid entry.
type DamagedEntryError struct {
	Seq     uint64
	Subject string
	Err     error
}

func (e *DamagedEntryError) Error() string {
	return fmt.Sprintf("journal entry %d (%s) is damaged: %v", e.Seq, e.Subject, e.Err)
}

func (e *DamagedEntryError) Unwrap() error { return e.Err }

// encodeReadableEntry returns JSON that Decode accepts. It replaces extreme values in e if it must, because
// a refused entry would come again and again: one odd figure would block a rollback.
func (j *Journal) encodeReadableEntry(token string, e *watcher.Entry) ([]byte, error) {
	body, err := encodeAndCheckEntry(token, *e)
	if err == nil {
		return body, nil
	}
	clampExtremeValues(reflect.ValueOf(e).Elem())
	body, stillErr := encodeAndCheckEntry(token, *e)
	if stillErr != nil {
		return nil, fmt.Errorf("it would be unreadable; report this as a bug: %w", stillErr)
	}
	j.log.Warn("replaced a value that the journal can't hold", slog.String("lane", e.Lane.String()), slog.String("kind", string(e.Kind)), slog.Any("error", err))
	return body, nil
}

func encodeAndCheckEntry(token string, e watcher.Entry) ([]byte, error) {
	body, err := json.Marshal(e)
	if err != nil {
		return nil, err
	}
	if _, err := Decode(EntrySubject(token, e.Kind), 0, body); err != nil {
		return nil, errors.Unwrap(err) // without the sequence, which it doesn't have yet
	}
	return body, nil
}

// clampExtremeValues replaces negative durations, NaN, infinities and times that JSON can't hold. It copies what v
// points to, because entries share that with the lane.
func clampExtremeValues(v reflect.Value) {
	if !v.CanSet() || v.IsZero() {
		return
	}
	switch value := v.Addr().Interface().(type) {
	case *rules.Duration:
		*value = max(0, *value)
	case *float64:
		if *value = min(max(*value, -math.MaxFloat64), math.MaxFloat64); math.IsNaN(*value) {
			*value = 0
		}
	case *time.Time:
		if *value = value.UTC(); value.Year() < 0 || value.Year() > 9999 {
			*value = time.Time{}
		}
	default:
		clampExtremeElements(v)
	}
}

func clampExtremeElements(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			clampExtremeValues(v.Field(i))
		}
	case reflect.Pointer:
		v.Set(clampedCopy(v.Elem()).Addr())
	case reflect.Interface:
		v.Set(clampedCopy(v.Elem()))
	case reflect.Slice:
		v.Set(reflect.AppendSlice(v.Slice3(0, 0, 0), v))
		for i := range v.Len() {
			clampExtremeValues(v.Index(i))
		}
	case reflect.Map:
		clamped := reflect.MakeMap(v.Type())
		for key, element := range v.Seq2() {
			clamped.SetMapIndex(key, clampedCopy(element))
		}
		v.Set(clamped)
	default:
	}
}

func clampedCopy(v reflect.Value) reflect.Value {
	clamped := reflect.New(v.Type()).Elem()
	clamped.Set(v)
	clampExtremeValues(clamped)
	return clamped
}
