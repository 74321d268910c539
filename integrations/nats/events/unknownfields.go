package events

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// MaxUnknownFieldBytes is how many bytes of unknown fields a deployment keeps in the journal.
// The rest is dropped.
const MaxUnknownFieldBytes = 32 << 10

// droppedFieldCountKey is the field that says how many unknown fields were dropped.
const droppedFieldCountKey = "(left out)"

// dropLargestUnknownFields drops the largest fields until the rest fits into MaxUnknownFieldBytes.
func dropLargestUnknownFields(extra map[string]json.RawMessage) map[string]json.RawMessage {
	size := func(key string) int { return len(key) + len(extra[key]) }
	keys := slices.SortedFunc(maps.Keys(extra), func(a, b string) int {
		return cmp.Or(cmp.Compare(size(a), size(b)), cmp.Compare(a, b))
	})
	used := 0
	for i, key := range keys {
		if used += size(key); used <= MaxUnknownFieldBytes {
			continue
		}
		kept := make(map[string]json.RawMessage, i+1)
		for _, key := range keys[:i] {
			kept[key] = extra[key]
		}
		kept[droppedFieldCountKey] = json.RawMessage(fmt.Sprintf(`"unknown fields that are too large: %d"`, len(keys)-i))
		return kept
	}
	return extra
}
