package daemon

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

func TestOnlyLastingMissedTicksAreToldAndPageNoOne(t *testing.T) {
	began, channels := time.Now(), rules.NotificationChannels{PagingChannels: []string{"pager"}, ChatChannels: []string{"chat"}}
	for _, short := range []loop.MissedTicks{{}, {Count: 2, FirstAt: began, LastAt: began.Add(4 * time.Minute)}, {Count: 30, FirstAt: began, LastAt: began.Add(time.Minute)}} {
		if _, isTold := newMissedTicksProblem(short, channels); isTold {
			t.Errorf("%+v is told", short)
		}
	}
	p, isTold := newMissedTicksProblem(loop.MissedTicks{Count: 9, FirstAt: began, LastAt: began.Add(2 * time.Minute)}, channels)
	if !isTold || len(p.Channels.PagingChannels) > 0 || len(p.Channels.ChatChannels) != 1 || !strings.Contains(p.Message.Lines[0], "9 ticks in 2m") {
		t.Errorf("%+v", p)
	}
}
