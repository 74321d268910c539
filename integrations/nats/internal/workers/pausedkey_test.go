package workers

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestPausedKeyAdmitsMessagesInOrderHoweverTheyComeBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := time.Unix(0, 0)
		end := now.Add(time.Duration(rapid.IntRange(1, 1000).Draw(t, "pause")) * time.Millisecond)
		key := pausedKey{waitsFrom: end}
		var want, got, atServer []uint64
		publish := func() uint64 {
			want = append(want, uint64(len(want)+1))
			return want[len(want)-1]
		}
		for range rapid.IntRange(1, 20).Draw(t, "returned") {
			atServer = append(atServer, publish())
			key.await(atServer[len(atServer)-1])
		}
		for len(atServer) > 0 {
			arriving := rapid.Permutation(atServer).Draw(t, "order")
			if len(want) < 30 && rapid.Bool().Draw(t, "a new one") {
				arriving = slices.Insert(arriving, rapid.IntRange(0, len(arriving)).Draw(t, "at"), publish())
			}
			var longest time.Duration
			atServer = nil
			for _, seq := range arriving {
				if delay := key.admitOrDelay(seq, now); delay > 0 {
					atServer, longest = append(atServer, seq), max(longest, delay)
				} else if got = append(got, seq); end.Sub(now) > redeliveryMargin {
					t.Fatalf("message %d was admitted during the pause", seq)
				}
			}
			now = now.Add(longest)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

func TestPausedKeyDoesNotWaitForDeletedMessageForever(t *testing.T) {
	end := time.Unix(0, 0)
	key := pausedKey{waitsFrom: end, awaitedSeqs: []uint64{1, 2}}
	var waited time.Duration
	for range 20 {
		waited += key.admitOrDelay(2, end.Add(waited))
	}
	if waited <= AckWait || waited > AckWait+time.Second {
		t.Errorf("message 2 waited %s in 20 deliveries, want just over %s", waited, AckWait)
	}
}
