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

func TestAGateThatIsPolledIsToldOfRarely(t *testing.T) {
	news, start, sent := refusalNews{isAboutGates: true}, time.Unix(1e9, 0), map[string]bool{}
	for second := range 3600 {
		news.addLine(fmt.Sprint("GET /api/v1/verdict from ", second))
		if m, isDue := news.take(start.Add(time.Duration(second) * time.Second)); isDue {
			sent[news.keyOfLastMessage()] = true
			if !strings.Contains(m.Title, "gate") || len(m.Lines) > maxRefusalLines+1 {
				t.Errorf("%s: %q", m.Title, m.Lines)
			}
		}
	}
	if len(sent) != 6 {
		t.Errorf("an hour has %d messages with a key of their own", len(sent))
	}
}
