package kubelet

import (
	"context"
	"fmt"
	"hash/crc32"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// event is an Event about a pod.
type event struct{ kind, reason, message string }

func warning(reason, message string) event { return event{"Warning", reason, message} }

func normal(reason, message string) event { return event{"Normal", reason, message} }

func (k *Kubelet) recordEvents(ctx context.Context, p pod, events []event) error {
	for _, e := range events {
		if err := k.recordEvent(ctx, p, e); err != nil {
			return err
		}
	}
	return nil
}

// recordEvent counts a repetition in the Event that it has written before.
func (k *Kubelet) recordEvent(ctx context.Context, p pod, e event) (err error) {
	name := fmt.Sprintf("%s.%x", p.Name, crc32.ChecksumIEEE(fmt.Append(nil, p.UID, e)))
	events, count, now := k.resource("events", p.Namespace), k.counts[name]+1, time.Now().UTC().Format(time.RFC3339)
	if count > 1 {
		_, err = events.Patch(ctx, name, types.MergePatchType, fmt.Appendf(nil, `{"count": %d, "lastTimestamp": %q}`, count, now), metav1.PatchOptions{})
	} else {
		_, err = events.Create(ctx, newObject("Event", name, object{
			"type": e.kind, "reason": e.reason, "message": e.message, "count": count, "firstTimestamp": now, "lastTimestamp": now,
			"involvedObject": object{"apiVersion": "v1", "kind": "Pod", "namespace": p.Namespace, "name": p.Name, "uid": p.UID},
		}), metav1.CreateOptions{})
	}
	if err == nil {
		k.counts[name] = count
	}
	return err
}
