package workers

import (
	"slices"
	"time"
)

// redeliveryMargin is how much earlier or later than asked the server usually delivers a message again.
const redeliveryMargin = 25 * time.Millisecond

// pausedKey keeps the messages of a key in order after one failed. They all wait at the server, which gives
// each its own timer, so they may come back in any order, and behind new ones.
type pausedKey struct {
	// waitsFrom is the end of the pause, and later the time at which the last message was admitted.
	waitsFrom   time.Time
	awaitedSeqs []uint64 // ascending
}

func (k *pausedKey) await(seq uint64) {
	if i, isAwaited := slices.BinarySearch(k.awaitedSeqs, seq); !isAwaited {
		k.awaitedSeqs = slices.Insert(k.awaitedSeqs, i, seq)
	}
}

// admitOrDelay returns for how long an arriving message must go back to the server; 0 if it is its turn.
func (k *pausedKey) admitOrDelay(seq uint64, now time.Time) time.Duration {
	if !k.awaitsMessages(now) {
		return 0
	}
	k.await(seq)
	switch pauseLeft := k.waitsFrom.Sub(now); {
	case pauseLeft > redeliveryMargin:
		return pauseLeft + redeliveryMargin
	case seq != k.awaitedSeqs[0]: // the longer the first one is overdue, the less often the others come back
		return min(max(redeliveryMargin, -pauseLeft), time.Second)
	}
	k.awaitedSeqs, k.waitsFrom = k.awaitedSeqs[1:], now
	return 0
}

// awaitsMessages is false also if the next one is long overdue: it may have been deleted from the stream.
func (k *pausedKey) awaitsMessages(now time.Time) bool {
	return len(k.awaitedSeqs) > 0 && now.Sub(k.waitsFrom) <= AckWait
}
