package nats

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"reflect"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// encodeReadableEntry returns JSON that decodeEntry accepts. It replaces extreme values in e if it must, because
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
	if _, err := decodeEntry(entrySubject(token, e.Kind), 0, body); err != nil {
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
