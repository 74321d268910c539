package watcher_test

import (
	"fmt"
	"hash/maphash"
	"reflect"
	"time"

	"github.com/bakewatch/bakewatch/watcher"
)

// applyWithoutChangingOriginal panics otherwise: the loop, previews and reports apply entries to one lane at the same time.
func applyWithoutChangingOriginal(l watcher.Lane, e watcher.Entry) watcher.Lane {
	before := hashReachableMemory(reflect.ValueOf(l))
	next := l.WithEntryApplied(e)
	if hashReachableMemory(reflect.ValueOf(l)) != before {
		panic(fmt.Sprintf("entry %s %s changed the lane that it was applied to", e.Kind, e.NoteTopic))
	}
	return next
}

var memoryHashSeed = maphash.MakeSeed()

// hashReachableMemory includes the spare capacity of slices, where append writes.
func hashReachableMemory(v reflect.Value) (hash uint64) {
	switch kind := v.Kind(); {
	case !v.IsValid(), v.Type() == reflect.TypeFor[*time.Location](), v.IsZero():
	case kind == reflect.Pointer, kind == reflect.Interface:
		return 1 + hashReachableMemory(v.Elem())
	case kind == reflect.Struct:
		for i := range v.NumField() {
			hash = 31*hash + hashReachableMemory(v.Field(i))
		}
	case kind == reflect.Slice:
		for _, element := range v.Slice(0, v.Cap()).Seq2() {
			hash = 31*hash + hashReachableMemory(element)
		}
	case kind == reflect.Map:
		for key, value := range v.Seq2() {
			hash += hashReachableMemory(key) ^ 31*hashReachableMemory(value)
		}
	case v.CanUint():
		return v.Uint()
	default:
		return maphash.String(memoryHashSeed, fmt.Sprint(v))
	}
	return hash
}
