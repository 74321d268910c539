package nats

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"
)

const (
	maxMessagesInMemory = 256
	maxBytesInMemory    = 32 << 20
	maxPrefetchedBytes  = 16 << 20 // in the client's buffer
	// maxPrefetchedMessages is the size of the client's channel, by default a million. If that is full, the client drops
	// messages, so it must be well above the MaxAckPending of every consumer.
	maxPrefetchedMessages = max(maxUnackedEvents, maxUnackedEntries) * 3 / 2
	// ackWait is when the server delivers a message again that was neither acknowledged nor
	// extended, for example because the process was killed.
	ackWait               = 10 * time.Second
	workerShutdownTimeout = 5 * time.Second // for messages being processed
)

// keyedWorkerPool processes the messages of a durable consumer concurrently, but those with the
// same key in order, urgent ones first. It limits the messages in memory, and tells the server regularly that they
// are still being processed.
type keyedWorkerPool struct {
	openConsumer func(context.Context) (jetstream.Consumer, error)
	orderingKey  func(jetstream.Msg) string
	// priorityOf is optional. Without it, all messages are urgent.
	priorityOf func(jetstream.Msg) messagePriority
	// processAndAckMessage processes and acknowledges a message. If it must be delivered again, it
	// returns the delay, for which the other messages of the key wait too.
	processAndAckMessage  func(context.Context, jetstream.Msg) (pause time.Duration)
	js                    jetstream.JetStream
	log                   *slog.Logger
	natsMaxPayloadBytes   int
	maxUnfinishedMessages int64
	maxWorkers            int64

	messageSlots, byteBudget, workerSlots, routineWorkerSlots *semaphore.Weighted

	mu                     sync.Mutex
	queuesByKey            map[string][]queuedMessage // contains the keys that have a worker
	pausedKeys             map[string]*pausedKey
	unfinishedMessages     map[jetstream.Msg]struct{}
	endRoutineWaitByKey    map[string]context.CancelFunc
	routinePausedUntil     time.Time
	activeWorkersWaitGroup sync.WaitGroup
}

// receiveAndProcessMessages processes messages until the context ends, and reconnects after errors. It returns
// after the last message was processed.
func (p *keyedWorkerPool) receiveAndProcessMessages(ctx context.Context) {
	p.messageSlots, p.byteBudget, p.workerSlots = semaphore.NewWeighted(p.maxUnfinishedMessages), semaphore.NewWeighted(maxBytesInMemory), semaphore.NewWeighted(p.maxWorkers)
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

	_ = retryAndWarn(ctx, p.log, "can't receive messages", func(progressed func()) error { return p.pullMessages(ctx, workCtx, progressed) }) // only ctx ends it
}

// waitForWorkersAndRequeueRest waits for the workers and returns all other messages to the server.
func (p *keyedWorkerPool) waitForWorkersAndRequeueRest() {
	p.activeWorkersWaitGroup.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	for msg := range p.unfinishedMessages {
		_ = msg.Nak()
	}
}

// pullMessages receives messages until ctx ends. Workers use workCtx, which ends later.
func (p *keyedWorkerPool) pullMessages(ctx, workCtx context.Context, onMessage func()) error {
	consumer, err := p.openConsumer(ctx)
	if err != nil {
		return err
	}
	limit := max(maxPrefetchedBytes, 2*p.natsMaxPayloadBytes) // a larger message would block the rest
	messages, err := pullFrom(consumer, jetstream.PullMaxMessagesWithBytesLimit(maxPrefetchedMessages, limit))
	if err != nil {
		return err
	}
	defer stopPullingAndRequeue(messages)
	for {
		msg, err := messages.Next(jetstream.NextContext(ctx))
		if err != nil {
			return err // such as a missed heartbeat, if the consumer was deleted: run opens it again
		}
		onMessage()
		if err := p.waitForRoomAndEnqueueMessage(ctx, workCtx, msg); err != nil {
			return err
		}
	}
}

// stopPullingAndRequeue stops receiving and returns the prefetched messages to the server, so that they
// are delivered again without waiting for a timeout. It returns them only after the pull has
// ended, because the server would deliver them here again.
func stopPullingAndRequeue(messages jetstream.MessagesContext) {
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
		_ = msg.Nak() // after an error, the server delivers it again after ackWait
	}
}

// waitForRoomAndEnqueueMessage waits until there is room in memory, and adds the message to its key's queue.
func (p *keyedWorkerPool) waitForRoomAndEnqueueMessage(ctx, workCtx context.Context, msg jetstream.Msg) error {
	priority := messagePriority{isUrgent: true}
	if p.priorityOf != nil {
		priority = p.priorityOf(msg)
	}
	if priority.isSkipped {
		_ = msg.Ack() // after an error, it is delivered and skipped again
		return nil
	}
	p.mu.Lock()
	p.unfinishedMessages[msg] = struct{}{}
	p.mu.Unlock()
	if err := p.messageSlots.Acquire(ctx, 1); err != nil {
		return err
	}
	if err := p.byteBudget.Acquire(ctx, messageMemoryBytes(msg)); err != nil {
		return err
	}
	key := p.orderingKey(msg)
	p.mu.Lock()
	defer p.mu.Unlock()
	if paused := p.pausedKeys[key]; paused != nil {
		if delay := paused.admitOrDelay(toReceivedMessage(msg).Seq, time.Now()); delay > 0 {
			p.requeueWithDelayAndFreeMemory(msg, delay)
			return nil
		}
	}
	queue, busy := p.queuesByKey[key]
	p.queuesByKey[key] = append(queue, queuedMessage{msg, priority})
	if priority.isUrgent {
		p.markGroupUrgent(key, priority.group)
	}
	if !busy {
		p.activeWorkersWaitGroup.Go(func() { p.processQueue(ctx, workCtx, key) })
	}
	return nil
}

// processQueue processes the messages of one key until the queue is empty or ctx ends.
func (p *keyedWorkerPool) processQueue(ctx, workCtx context.Context, key string) {
	for {
		release := p.waitForWorkerSlot(ctx, key)
		msg, ok := p.popQueuedMessageOfKey(ctx, key)
		if !ok {
			release()
			return
		}
		pause := p.processAndAckMessage(workCtx, msg)
		release()
		p.mu.Lock()
		p.freeMessageMemory(msg)
		if pause > 0 {
			p.pauseKeyAndRequeueInNATS(key, msg, pause)
		}
		p.mu.Unlock()
	}
}

func (p *keyedWorkerPool) popQueuedMessageOfKey(ctx context.Context, key string) (jetstream.Msg, bool) {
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
func (p *keyedWorkerPool) pauseKeyAndRequeueInNATS(key string, failed jetstream.Msg, pause time.Duration) {
	now := time.Now()
	if len(p.pausedKeys) > 4*maxMessagesInMemory {
		maps.DeleteFunc(p.pausedKeys, func(_ string, k *pausedKey) bool { return !k.awaitsMessages(now) })
	}
	paused := p.pausedKeys[key]
	if paused == nil || !paused.awaitsMessages(now) {
		paused = &pausedKey{}
	}
	p.pausedKeys[key], paused.waitsFrom = paused, now.Add(pause)
	paused.await(toReceivedMessage(failed).Seq)
	for _, queued := range p.queuesByKey[key] {
		paused.await(toReceivedMessage(queued.msg).Seq)
		p.requeueWithDelayAndFreeMemory(queued.msg, pause+redeliveryMargin)
	}
	p.queuesByKey[key] = nil
}

func (p *keyedWorkerPool) requeueWithDelayAndFreeMemory(msg jetstream.Msg, delay time.Duration) {
	if err := redeliverAfter(p.js, msg, delay); err != nil {
		p.log.Debug("can't requeue message, it will be delivered again after the ack timeout", slog.Any("error", err))
	}
	p.freeMessageMemory(msg)
}

func (p *keyedWorkerPool) freeMessageMemory(msg jetstream.Msg) {
	delete(p.unfinishedMessages, msg)
	p.byteBudget.Release(messageMemoryBytes(msg))
	p.messageSlots.Release(1)
}

// keepExtendingAckDeadlines tells the server regularly that the held messages are being processed.
func (p *keyedWorkerPool) keepExtendingAckDeadlines(ctx context.Context) {
	ticker := time.NewTicker(ackWait / 3)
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

func messageMemoryBytes(msg jetstream.Msg) int64 {
	return min(int64(len(msg.Data()))+1024, maxBytesInMemory)
}
