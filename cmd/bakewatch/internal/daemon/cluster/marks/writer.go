package marks

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	maxWaiting     = 4000
	retryPeriod    = 15 * time.Minute
	writeInterval  = time.Second
	requestTimeout = 5 * time.Second
)

var eventResource = schema.GroupVersionResource{Version: "v1", Resource: "events"}

// Writer writes the Events. It only hears of entries when they are appended, so a restart repeats none of theirs.
type Writer struct {
	Followed func(rules.LaneID) (rollouts.Followed, dynamic.Interface)
	WatchURL string // a watch's number is appended; empty: there is no link
	Now      func() time.Time
	Log      *slog.Logger

	mu      sync.Mutex
	waiting []mark
}

// RecordEntry takes an entry that was just appended, and the lane after it. It does no IO.
func (w *Writer) RecordEntry(lane *watcher.Lane, e watcher.Entry) {
	eventType, reason := classifyEntry(e)
	if reason == "" {
		return
	}
	text := fmt.Sprintf("%s Details: %s%d", describeEntry(lane, e), cmp.Or(w.WatchURL, "bakewatch show "), e.EffectiveWatchSeq())
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = keepNewest(append(w.waiting, mark{e.Lane, e.Seq, e.At, eventType, reason, text}))
}

// RecordMistake shows why a workload isn't rolled back by itself. It does no IO.
func (w *Writer) RecordMistake(lane rules.LaneID, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = keepNewest(append(w.waiting, mark{lane: lane, at: w.Now(), eventType: warning, reason: "PlanMistake", text: text}))
}

func keepNewest(marks []mark) []mark { return marks[max(0, len(marks)-maxWaiting):] }

// Run writes until ctx ends.
func (w *Writer) Run(ctx context.Context) error {
	var due []mark
	isReported := map[string]bool{}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(writeInterval):
		}
		w.mu.Lock()
		due, w.waiting = keepNewest(append(due, w.waiting...)), nil
		w.mu.Unlock()
		due = slices.DeleteFunc(due, func(m mark) bool { return w.Now().Sub(m.at) > retryPeriod })
		due = w.writeAll(ctx, due, isReported)
	}
}

// writeAll returns the marks to try again. It reports each kind of failure once for a namespace.
func (w *Writer) writeAll(ctx context.Context, due []mark, isReported map[string]bool) []mark {
	isAway := map[dynamic.Interface]bool{nil: true} // after a takeover, lanes have no client for a moment
	return slices.DeleteFunc(due, func(m mark) bool {
		f, client := w.Followed(m.lane)
		if isAway[client] || f.UID == "" {
			return !isAway[client]
		}
		writing, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		_, err := client.Resource(eventResource).Namespace(f.Workload.Namespace).Create(writing, m.toEvent(f), metav1.CreateOptions{})
		problem := "writing an Event on a workload failed"
		switch {
		case err == nil || apierrors.IsAlreadyExists(err) || ctx.Err() != nil:
			return true
		case apierrors.IsForbidden(err):
			problem = "workloads get no Events: grant create on events, as configs/kubernetes/role.yaml does"
		case !apierrors.IsInvalid(err) && !apierrors.IsBadRequest(err) && !apierrors.IsNotFound(err):
			isAway[client] = true
		}
		if key := f.Workload.Namespace + " " + problem; !isReported[key] {
			isReported[key] = true
			w.Log.Warn(problem, "namespace", f.Workload.Namespace, "err", err)
		}
		return !isAway[client]
	})
}
