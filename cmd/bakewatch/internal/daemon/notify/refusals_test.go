package notify

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

func TestAFloodOfRefusalsIsCountedInFewShortMessages(t *testing.T) {
	const letters = 10_000
	var news refusalNews
	start, sent, told := time.Unix(1e9, 0), 0, 0
	for second := range letters + 3600 {
		if second < letters {
			news.add(nats.DeadLetter{Seq: uint64(second + 1), Subject: "deployments.production.shop", Reason: fmt.Sprint(second, strings.Repeat("x", 1000))})
		}
		count := news.count
		m, isDue := news.take(start.Add(time.Duration(second) * time.Second))
		if !isDue && second == 0 {
			t.Error("the first isn't told at once")
		}
		if isDue {
			sent, told = sent+1, told+count
		}
		if size := len(strings.Join(m.Lines, "")); size > 2000 {
			t.Fatalf("a message has %d bytes", size)
		}
	}
	if sent > 10 || told != letters {
		t.Errorf("%d messages tell of %d letters", sent, told)
	}
}
