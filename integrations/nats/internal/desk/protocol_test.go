package desk

import (
	"encoding/json"
	"testing"

	"github.com/bakewatch/bakewatch/watcher"
)

func TestAnOrderMayNameItsWatchInTheFieldConfirmed(t *testing.T) {
	const body = `{"ref": {"name": "(see the field confirmed)"}, "confirmed": {"name": "checkout", "from": "2", "to": "1"}}`
	want := watcher.WatchRef{NumberEventIDOrService: "checkout", FromVersion: "2", ToVersion: "1"}
	var order watchActionRequest
	if err := json.Unmarshal([]byte(body), &order); err != nil || order.ref() != want {
		t.Errorf("got %+v: %v", order.ref(), err)
	}
}
