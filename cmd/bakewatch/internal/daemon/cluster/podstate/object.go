package podstate

import (
	"strings"
	"time"
)

// object is a part of a Kubernetes object. What is missing, or has another type, reads as zero.
type object map[string]any

func field[T any](o object, name string) T {
	value, _ := o[name].(T)
	return value
}

func (o object) child(name string) object { return field[map[string]any](o, name) }
func (o object) text(name string) string  { return field[string](o, name) }
func (o object) number(name string) int64 { return field[int64](o, name) }

// time is also zero for 1970, which a container has that never started.
func (o object) time(name string) time.Time {
	if t, _ := time.Parse(time.RFC3339, o.text(name)); t.Unix() > 0 {
		return t
	}
	return time.Time{}
}

func (o object) list(name string) (items []object) {
	for _, item := range field[[]any](o, name) {
		child, _ := item.(map[string]any)
		items = append(items, child)
	}
	return items
}

func (o object) find(list, key, value string) object {
	for _, item := range o.list(list) {
		if item.text(key) == value {
			return item
		}
	}
	return nil
}

// status keeps both ends of a long message.
func (o object) status() status {
	const half = 512
	message := o.text("message")
	if len(message) > 2*half {
		message = strings.ToValidUTF8(message[:half]+"…"+message[len(message)-half:], "")
	}
	return status{o.text("reason"), message}
}
