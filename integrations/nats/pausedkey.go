package nats

import (
	"slices"
	"time"
)

// extraDelayBehindFailedMessage makes the server deliver a failed message before the next ones of its key, as a rule.
const extraDelayBehindFailedMessage = 25 * time.Millisecond

// pausedKey keeps the messages of a key in order after one failed. They all wait at the server, which gives
// each its own timer, so they may come back in any order, and behind new ones.
type pausedKey struct {
	pausedUntil time.Time
	awaitedSeqs []uint64 // ascending
}

func (k *pausedKey) await(seq uint64) {
	if i, isAwaited := slices.BinarySearch(k.awaitedSeqs, seq); !isAwaited {
		k.awaitedSeqs = slices.Insert(k.awaitedSeqs, i, seq)
	}
}

// admitOrDelay returns for how long an arriving message must go back to the server; 0 if it is its turn.
func (k *pausedKey) admitOrDelay(seq uint64, now time.Time) time.Duration {
	if k.isOver(now) {
		return 0
	}
	k.await(seq)
	if left := k.pausedUntil.Sub(now); left > extraDelayBehindFailedMessage || seq != k.awaitedSeqs[0] {
		return max(left, 0) + extraDelayBehindFailedMessage
	}
	k.awaitedSeqs = k.awaitedSeqs[1:]
	return 0
}

// isOver stops waiting for a message that is overdue: it may have been deleted from the stream.
func (k *pausedKey) isOver(now time.Time) bool {
	return len(k.awaitedSeqs) == 0 || now.Sub(k.pausedUntil) > ackWait
}
