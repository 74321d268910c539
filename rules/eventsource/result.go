package eventsource

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
)

// resultType is what the expression of a key must give, and how that becomes JSON.
type resultType struct {
	name    string
	kinds   []types.Kind
	convert func(ref.Val) (any, error)
}

func resultTypeOf(key string) resultType {
	switch key {
	case "detect", "when", "reversible", "retry":
		return resultType{"true or false", []types.Kind{types.BoolKind}, toJSON}
	case "authors", "known_issues", "risks", "changes", "evidence":
		return resultType{"a list", []types.Kind{types.ListKind}, toJSON}
	case "fields", "labels", "links", "instructions":
		return resultType{"an object", []types.Kind{types.MapKind}, toJSON}
	case "at", "planned_at", "committed_at":
		return resultType{"a time", []types.Kind{types.StringKind, types.TimestampKind, types.IntKind, types.DoubleKind}, toRFC3339}
	}
	return resultType{"a string", []types.Kind{types.StringKind, types.IntKind}, toText}
}

func unwrapOptional(value ref.Val) ref.Val {
	optional, ok := value.(*types.Optional)
	switch {
	case !ok:
		return value
	case optional.HasValue():
		return optional.GetValue()
	}
	return types.NullValue
}

func isEmpty(value ref.Val) bool { return value == types.NullValue || value == types.String("") }

func toText(value ref.Val) (any, error) { return fmt.Sprint(value.Value()), nil }

// toJSON leaves out the empty entries of lists and objects that the expression has built.
func toJSON(value ref.Val) (any, error) {
	if partOfBody, ok := value.Value().(map[string]any); ok {
		return partOfBody, nil
	}
	switch value := value.(type) {
	case traits.Mapper:
		object := map[string]any{}
		for keys := value.Iterator(); keys.HasNext() == types.True; {
			key := keys.Next()
			if item := unwrapOptional(value.Get(key)); !isEmpty(item) {
				object[fmt.Sprint(key.Value())], _ = toJSON(item)
			}
		}
		return object, nil
	case traits.Lister:
		list := []any{}
		for items := value.Iterator(); items.HasNext() == types.True; {
			if item := unwrapOptional(items.Next()); !isEmpty(item) {
				converted, _ := toJSON(item)
				list = append(list, converted)
			}
		}
		return list, nil
	}
	return value.Value(), nil
}

// timeLayouts all have a time zone, because a guess could be wrong by hours.
var timeLayouts = []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05 Z0700", "2006-01-02 15:04:05 UTC", "2006-01-02 15:04:05 -0700 MST"}

func toRFC3339(value ref.Val) (any, error) {
	text := fmt.Sprint(value.ConvertToType(types.StringType).Value())
	for _, layout := range timeLayouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at.UTC().Format(time.RFC3339Nano), nil
		}
	}
	seconds, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return text, nil //nolint:nilerr // the reader of events knows more spellings, and drops the rest
	}
	if isPlausible := seconds >= 0 && seconds < 1e20; !isPlausible {
		return nil, fmt.Errorf("%.60q is not a valid time; write RFC 3339 with a time zone, or seconds or milliseconds since 1970", text)
	}
	if seconds == 0 {
		return nil, nil // how tools write "not yet"
	}
	for seconds >= 1e11 { // after the year 5000, so the unit is smaller
		seconds /= 1000
	}
	return time.UnixMilli(int64(math.Round(seconds * 1000))).UTC().Format(time.RFC3339Nano), nil
}
