// Package workers processes the messages of a durable consumer, for events and for notifications.
package workers

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/flow"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

// Limits of a pool and its consumer.
const (
	MaxUnacked         = 20_000 // high, so that messages waiting for a retry don't block others
	MaxMessages        = 256
	MaxBytes           = 32 << 20
	maxPrefetchedBytes = 16 << 20 // in the client's buffer
	// maxPrefetchedMessages is the size of the client's channel, by default a million. If that is full, the client drops
	// messages, so it must be well above the MaxAckPending of every consumer.
	maxPrefetchedMessages = MaxUnacked * 3 / 2
	// AckWait is when the server delivers a message again that was neither acknowledged nor
	// extended, for example because the process was killed.
	AckWait               = 10 * time.Second
	AckTimeout            = 5 * time.Second
	workerShutdownTimeout = 5 * time.Second // for messages being processed
)

// Pool processes the messages of a durable consumer concurrently, but those with the
// same key in order, urgent ones first. It limits the messages in memory, and tells the server regularly that they
// are still being processed.
type Pool struct {
	Durable      *flow.Durable
	OpenConsumer func(context.Context) (jetstream.Consumer, error)
	KeyOf        func(jetstream.Msg) string
	// PriorityOf is optional. Without it, all messages are urgent.
	PriorityOf func(jetstream.Msg) Priority
	// Process processes and acknowledges a message. If it must be delivered again, it
	// returns the delay, for which the other messages of the key wait too.
	Process       func(context.Context, jetstream.Msg) (pause time.Duration)
	JS            jetstream.JetStream
	Log           *slog.Logger
	MaxUnfinished int64
	MaxWorkers    int64

	messageSlots, byteBudget, workerSlots, routineWorkerSlots *semaphore.Weighted

	mu                     sync.Mutex
	queuesByKey            map[string][]queuedMessage // contains the keys that have a worker
	pausedKeys             map[string]*pausedKey
	unfinishedMessages     map[jetstream.Msg]struct{}
	endRoutineWaitByKey    map[string]context.CancelFunc
	routinePausedUntil     time.Time
	activeWorkersWaitGroup sync.WaitGroup
}

// Run processes messages until the context ends, and reconnects after errors. It returns
// after the last message was processed.
func (p *Pool) Run(ctx context.Context) {
	p.messageSlots, p.byteBudget, p.workerSlots = semaphore.NewWeighted(p.MaxUnfinished), semaphore.NewWeighted(MaxBytes), semaphore.NewWeighted(p.MaxWorkers)
	p.queuesByKey, p.pausedKeys, p.unfinishedMessages = map[string][]queuedMessage{}, map[string]*pausedKey{}, map[jetstream.Msg]struct{}{}
	p.routineWorkerSlots, p.endRoutineWaitByKey = semaphore.NewWeighted(maxRoutineWorkers), map[string]context.CancelFunc{}
	extendCtx, stopExtending := context.WithCancel(context.WithoutCancel(ctx))
	var extender sync.WaitGroup
	extender.Go(func() { p.keepExtendingAckDeadlines(extendCtx) })
	defer extender.Wait()
	defer stopExtending()

	workCtx, stopWork := context.WithCancel(context.WithoutCancel(ctx))
	defer stopWork()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(workerShutdownTimeout, stopWork) })()
	defer p.waitForWorkersAndRequeueRest()

	defer p.Durable.StartChecking()()
	_ = wire.Retry(ctx, p.Log, "can't receive messages", func(progressed func()) error { // only ctx ends it
		err := p.pullMessages(ctx, workCtx, progressed)
		p.Durable.RecordPull(err)
		return err
	})
}

// waitForWorkersAndRequeueRest waits for the workers and returns all other messages to the server.
func (p *Pool) waitForWorkersAndRequeueRest() {
	p.activeWorkersWaitGroup.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	for msg := range p.unfinishedMessages {
		_ = msg.Nak()
	}
}

// pullMessages receives messages until ctx ends. Workers use workCtx, which ends later.
func (p *Pool) pullMessages(ctx, workCtx context.Context, onMessage func()) error {
	consumer, err := p.OpenConsumer(ctx)
	if err != nil {
		return err
	}
	messages, err := wire.Pull(consumer, p.choosePullSize(consumer))
	if err != nil {
		return err
	}
	defer StopPulling(messages)
	for {
		msg, err := messages.Next(jetstream.NextContext(ctx))
		if err != nil {
			return err // such as a missed heartbeat, if the consumer was deleted: run opens it again
		}
		onMessage()
		p.Durable.RecordPull(nil)
		if err := p.waitForRoomAndEnqueueMessage(ctx, workCtx, msg); err != nil {
			return err
		}
	}
}

func (p *Pool) choosePullSize(consumer jetstream.Consumer) jetstream.PullMessagesOpt {
	largest := max(1, int(p.JS.Conn().MaxPayload()))
	bytes := max(maxPrefetchedBytes, 2*largest) // a larger message would block the rest
	if batch := wire.LimitBatch(consumer, maxPrefetchedMessages); batch < maxPrefetchedMessages {
		// A limit in bytes adds a status message to each batch, for which the client's channel has no room.
		return jetstream.PullMaxMessages(min(batch, bytes/largest))
	}
	return jetstream.PullMaxMessagesWithBytesLimit(maxPrefetchedMessages, bytes)
}

// StopPulling stops receiving and returns the prefetched messages to the server, so that they
// are delivered again without waiting for a timeout. It returns them only after the pull has
// ended, because the server would deliver them here again.
func StopPulling(messages jetstream.MessagesContext) {
	messages.Drain()
	var fetched []jetstream.Msg
	for {
		msg, err := messages.Next(jetstream.NextMaxWait(time.Second))
		if err != nil {
			break // closed, or disconnected
		}
		fetched = append(fetched, msg)
	}
	for _, msg := range fetched {
		_ = msg.Nak() // after an error, the server delivers it again after AckWait
	}
}

// waitForRoomAndEnqueueMessage waits until there is room in memory, and adds the message to its key's queue.
func (p *Pool) waitForRoomAndEnqueueMessage(ctx, workCtx context.Context, msg jetstream.Msg) error {
	priority := Priority{IsUrgent: true}
	if p.PriorityOf != nil {
		priority = p.PriorityOf(msg)
	}
	if priority.IsSkipped {
		_ = msg.Ack() // after an error, it is delivered and skipped again
		return nil
	}
	p.mu.Lock()
	p.unfinishedMessages[msg] = struct{}{}
	p.mu.Unlock()
	if err := p.messageSlots.Acquire(ctx, 1); err != nil {
		return err
	}
	if err := p.byteBudget.Acquire(ctx, SizeOf(msg)); err != nil {
		return err
	}
	key := p.KeyOf(msg)
	p.mu.Lock()
	defer p.mu.Unlock()
	if paused := p.pausedKeys[key]; paused != nil {
		if delay := paused.admitOrDelay(wire.FromDelivered(msg).Seq, time.Now()); delay > 0 {
			p.requeueWithDelayAndFreeMemory(msg, delay)
			return nil
		}
	}
	queue, busy := p.queuesByKey[key]
	p.queuesByKey[key] = append(queue, queuedMessage{msg, priority})
	if priority.IsUrgent {
		p.markGroupUrgent(key, priority.Group)
	}
	if !busy {
		p.activeWorkersWaitGroup.Go(func() { p.processQueue(ctx, workCtx, key) })
	}
	return nil
}

// processQueue processes the messages of one key until the queue is empty or ctx ends.
func (p *Pool) processQueue(ctx, workCtx context.Context, key string) {
	for {
		release := p.waitForWorkerSlot(ctx, key)
		msg, ok := p.popQueuedMessageOfKey(ctx, key)
		if !ok {
			release()
			return
		}
		pause := p.Process(workCtx, msg)
		release()
		p.mu.Lock()
		p.freeMessageMemory(msg)
		if pause > 0 {
			p.pauseKeyAndRequeueInNATS(key, msg, pause)
		}
		p.mu.Unlock()
	}
}

func (p *Pool) popQueuedMessageOfKey(ctx context.Context, key string) (jetstream.Msg, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	queue := p.queuesByKey[key]
	if len(queue) == 0 || ctx.Err() != nil {
		delete(p.queuesByKey, key)
		delete(p.endRoutineWaitByKey, key)
		return nil, false
	}
	next := max(0, indexOfUrgentMessage(queue))
	msg := queue[next].msg
	p.queuesByKey[key] = slices.Delete(queue, next, next+1)
	return msg, true
}

// pauseKeyAndRequeueInNATS returns the key's queued messages to the server, so that they are delivered again
// after the message that failed. The caller holds the lock.
func (p *Pool) pauseKeyAndRequeueInNATS(key string, failed jetstream.Msg, pause time.Duration) {
	now := time.Now()
	if len(p.pausedKeys) > 4*MaxMessages {
		maps.DeleteFunc(p.pausedKeys, func(_ string, k *pausedKey) bool { return !k.awaitsMessages(now) })
	}
	paused := p.pausedKeys[key]
	if paused == nil || !paused.awaitsMessages(now) {
		paused = &pausedKey{}
	}
	p.pausedKeys[key], paused.waitsFrom = paused, now.Add(pause)
	paused.await(wire.FromDelivered(failed).Seq)
	for _, queued := range p.queuesByKey[key] {
		paused.await(wire.FromDelivered(queued.msg).Seq)
		p.requeueWithDelayAndFreeMemory(queued.msg, pause+redeliveryMargin)
	}
	p.queuesByKey[key] = nil
}

func (p *Pool) requeueWithDelayAndFreeMemory(msg jetstream.Msg, delay time.Duration) {
	if err := wire.RedeliverAfter(p.JS, msg, delay); err != nil {
		p.Log.Debug("can't requeue message, it will be delivered again after the ack timeout", slog.Any("error", err))
	}
	p.freeMessageMemory(msg)
}

func (p *Pool) freeMessageMemory(msg jetstream.Msg) {
	delete(p.unfinishedMessages, msg)
	p.byteBudget.Release(SizeOf(msg))
	p.messageSlots.Release(1)
}

// keepExtendingAckDeadlines tells the server regularly that the held messages are being processed.
func (p *Pool) keepExtendingAckDeadlines(ctx context.Context) {
	ticker := time.NewTicker(AckWait / 3)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		p.mu.Lock()
		for msg := range p.unfinishedMessages {
			_ = msg.InProgress() // fails only if the message is already acknowledged
		}
		p.mu.Unlock()
	}
}

// SizeOf returns what the message counts towards MaxBytes.
func SizeOf(msg jetstream.Msg) int64 {
	return min(int64(len(msg.Data()))+1024, MaxBytes)
}
