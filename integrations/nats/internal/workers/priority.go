package workers

import (
	"context"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// maxRoutineWorkers is small, because a receiver that handles one request at a time makes an urgent
// message wait for all that were sent before.
const maxRoutineWorkers = 3

// Priority says when a Pool processes a message. Urgent messages have their own
// workers and overtake the others, which are called routine.
type Priority struct {
	IsUrgent  bool
	IsSkipped bool   // acknowledged without processing
	Group     uint64 // messages with the same key and group never overtake each other
}

type queuedMessage struct {
	msg jetstream.Msg
	Priority
}

func indexOfUrgentMessage(queue []queuedMessage) int {
	return slices.IndexFunc(queue, func(m queuedMessage) bool { return m.IsUrgent })
}

// markGroupUrgent speeds up the messages that an urgent one has to wait for. The caller holds the lock.
func (p *Pool) markGroupUrgent(key string, group uint64) {
	queue := p.queuesByKey[key]
	for i := range queue {
		queue[i].IsUrgent = queue[i].IsUrgent || queue[i].Group == group
	}
	if endWait, ok := p.endRoutineWaitByKey[key]; ok {
		endWait()
	}
}

// waitForWorkerSlot waits until the key's next message may be processed, or ctx ends.
func (p *Pool) waitForWorkerSlot(ctx context.Context, key string) (release func()) {
	whileRoutine, endWait := context.WithCancel(ctx)
	defer endWait()
	p.mu.Lock()
	isRoutine := indexOfUrgentMessage(p.queuesByKey[key]) < 0
	p.endRoutineWaitByKey[key] = endWait
	p.mu.Unlock()
	if isRoutine && p.routineWorkerSlots.Acquire(whileRoutine, 1) == nil {
		p.waitForEndOfRoutinePause(whileRoutine)
		return func() { p.routineWorkerSlots.Release(1) }
	}
	if p.workerSlots.Acquire(ctx, 1) != nil {
		return func() {}
	}
	return func() { p.workerSlots.Release(1) }
}

// PauseRoutine lets only urgent messages start for a while.
func (p *Pool) PauseRoutine(pause time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.routinePausedUntil = time.Now().Add(max(pause, time.Until(p.routinePausedUntil)))
}

func (p *Pool) waitForEndOfRoutinePause(ctx context.Context) {
	for ctx.Err() == nil {
		p.mu.Lock()
		pause := time.Until(p.routinePausedUntil)
		p.mu.Unlock()
		if pause <= 0 {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}
