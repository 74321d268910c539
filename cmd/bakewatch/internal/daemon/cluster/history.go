package cluster

import (
	"iter"
	"maps"
	"reflect"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// Rules ask about instants that are some seconds old, and after an outage of Prometheus about older ones.
const (
	memorySpan = time.Hour
	maxChanges = 32 // of one object
)

type change[T any] struct {
	at    time.Time
	value *T // nil: deleted
}

// timeline has an object's states, oldest first.
type timeline[T any] []change[T]

func (t timeline[T]) with(at time.Time, value *T) timeline[T] {
	if len(t) > 0 && reflect.DeepEqual(t[len(t)-1].value, value) {
		return t
	}
	if len(t) == maxChanges {
		t = slices.Delete(t, 0, 1)
	}
	return append(t, change[T]{at, value})
}

// at returns nil if the object didn't exist, or wasn't known yet.
func (t timeline[T]) at(instant time.Time) *T {
	for _, c := range slices.Backward(t) {
		if !c.at.After(instant) {
			return c.value
		}
	}
	return nil
}

// latest returns the last state, also of a deleted object.
func (t timeline[T]) latest() *T {
	for _, c := range slices.Backward(t) {
		if c.value != nil {
			return c.value
		}
	}
	return nil
}

func (t timeline[T]) deletedAt() time.Time {
	if last := t[len(t)-1]; last.value == nil {
		return last.at
	}
	return time.Time{}
}

func (t timeline[T]) since(instant time.Time) timeline[T] {
	for len(t) > 1 && t[1].at.Before(instant) || len(t) > 0 && t[0].value == nil {
		t = slices.Delete(t, 0, 1)
	}
	return t
}

// history has the objects of one kind, by what they belong to.
type history[T any] map[workload.ID]map[types.UID]timeline[T]

func (h history[T]) set(parent workload.ID, uid types.UID, at time.Time, value *T) {
	if h[parent] == nil {
		h[parent] = map[types.UID]timeline[T]{}
	}
	h[parent][uid] = h[parent][uid].with(at, value)
}

// at yields in the same order each time.
func (h history[T]) at(parent workload.ID, instant time.Time) iter.Seq[T] {
	return func(yield func(T) bool) {
		for _, uid := range slices.Sorted(maps.Keys(h[parent])) {
			if value := h[parent][uid].at(instant); value != nil && !yield(*value) {
				return
			}
		}
	}
}

func (h history[T]) forgetBefore(instant time.Time) {
	for parent, objects := range h {
		for uid, t := range objects {
			if objects[uid] = t.since(instant); len(objects[uid]) == 0 {
				delete(objects, uid)
			}
		}
		if len(objects) == 0 {
			delete(h, parent)
		}
	}
}
