package dashboard

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

const eventStreamType = "text/event-stream"

const (
	// minUpdateInterval turns a burst of changes into one update.
	minUpdateInterval = 500 * time.Millisecond
	// maxUpdateInterval keeps the plots moving. assets/live.js takes a much longer silence for a lost connection.
	maxUpdateInterval = 5 * time.Second
)

// streamChanges sends a server-sent event whenever a page should be fetched again. It ends when the browser leaves,
// or when this replica stops being active.
func (d *Dashboard) streamChanges(ctx context.Context, w http.ResponseWriter) {
	w.Header().Set("Content-Type", eventStreamType)
	w.Header().Set("X-Accel-Buffering", "no") // for nginx
	ticker := time.NewTicker(minUpdateInterval)
	defer ticker.Stop()
	var sentCount uint64
	var sentAt time.Time
	for {
		count, err := d.CountChanges(ctx)
		if err == nil && (count != sentCount || time.Since(sentAt) >= maxUpdateInterval) {
			sentCount, sentAt = count, time.Now()
			_, _ = fmt.Fprint(w, "data: changed\n\n")
			err = http.NewResponseController(w).Flush()
		}
		if err != nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}
