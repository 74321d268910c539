package journal

import (
	"encoding"
	"encoding/json"
	"log/slog"
	"math"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

var extremeValuesByType = map[reflect.Type][]any{
	reflect.TypeFor[rules.Duration]():  {math.MinInt64, -2 * time.Second, -1, 0, time.Millisecond, time.Hour, math.MaxInt64},
	reflect.TypeFor[float64]():         {math.NaN(), math.Inf(1), math.Inf(-1), math.MaxFloat64, math.SmallestNonzeroFloat64, -1, 0},
	reflect.TypeFor[json.RawMessage](): {"1e999", `{"a":[]}`},
	reflect.TypeFor[any]():             {math.NaN(), "text", []any{math.Inf(1)}},
	reflect.TypeFor[time.Time](): {
		time.Time{}, time.Unix(0, 1), time.Unix(1<<40, 0), time.Unix(-1<<40, 0), time.Unix(0, 0).In(time.FixedZone("", 24*3600)),
	},
}

// fillWithExtremeValues finds the fields by reflection, so that new ones are covered too.
func fillWithExtremeValues(t *rapid.T, v reflect.Value) {
	if !v.CanSet() {
		return
	}
	_, isParsedFromText := v.Addr().Interface().(encoding.TextUnmarshaler)
	switch extremes := extremeValuesByType[v.Type()]; {
	case extremes != nil:
		v.Set(reflect.ValueOf(rapid.SampledFrom(extremes).Draw(t, "value")).Convert(v.Type()))
	case isParsedFromText: // enums and settings of a plan, which aren't computed
	case v.Kind() == reflect.String:
		v.SetString(rapid.SampledFrom([]string{"", "a", "\x00\"\\<\u2028💥"}).Draw(t, "text"))
	case v.Kind() == reflect.Bool:
		v.SetBool(rapid.Bool().Draw(t, "bool"))
	case v.CanInt():
		v.SetInt(rapid.Int64().Draw(t, "int"))
	case v.CanUint():
		v.SetUint(rapid.Uint64().Draw(t, "uint"))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fillWithExtremeValues(t, v.Field(i))
		}
	case rapid.IntRange(0, 3).Draw(t, "nil if 3") == 3:
	case v.Kind() == reflect.Pointer:
		v.Set(newExtremeValue(t, v.Type().Elem()).Addr())
	case v.Kind() == reflect.Slice && v.Type().Elem().Name() != "TimeInterval": // calendars are parsed too
		v.Set(reflect.Append(v, newExtremeValue(t, v.Type().Elem())))
	case v.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(newExtremeValue(t, v.Type().Key()), newExtremeValue(t, v.Type().Elem()))
	}
}

func newExtremeValue(t *rapid.T, of reflect.Type) reflect.Value {
	v := reflect.New(of).Elem()
	fillWithExtremeValues(t, v)
	return v
}

func TestEntryWithExtremeValuesIsWrittenAndReadBack(t *testing.T) {
	j := &Journal{log: slog.New(slog.DiscardHandler)}
	rapid.Check(t, func(t *rapid.T) {
		e := newExtremeValue(t, reflect.TypeFor[watcher.Entry]()).Interface().(watcher.Entry)
		e.Kind = rapid.SampledFrom(watcher.AllEntryKinds()).Draw(t, "kind")
		e = e.WithFormerFactsFilled() // as today's entries have them
		token := laneSubjectToken(e.Lane)
		body, err := j.encodeReadableEntry(token, &e)
		if err != nil {
			t.Fatal(err)
		}
		read, err := Decode(EntrySubject(token, e.Kind), 1, body)
		if again, _ := json.Marshal(read); err != nil || string(again) != string(body) {
			t.Fatalf("%v\nwrote %s\nread  %s", err, body, again)
		}
	})
}

func TestEntryThatCouldNotBeReadIsNotWritten(t *testing.T) {
	shared := []rules.Evaluation{{Verdict: 200, Window: -1}}
	e := watcher.Entry{Kind: watcher.EntryVerdicts, Evaluations: shared}
	if body, err := new(Journal).completeAndEncodeEntry(t.Context(), laneSubjectToken(e.Lane), &e); err == nil {
		t.Errorf("encoded %s", body)
	}
	if shared[0].Window != -1 {
		t.Error("the caller's evaluations were changed")
	}
}
