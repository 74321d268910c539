package marks

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// apiServer stores Events, unless refuse returns an error. With losesAnswers it stores them anyway.
type apiServer struct {
	dynamic.ResourceInterface
	refuse       func(request int) error
	losesAnswers bool
	requests     int
	names, lines []string
}

func (s *apiServer) Resource(schema.GroupVersionResource) dynamic.NamespaceableResourceInterface {
	return s
}

func (s *apiServer) Namespace(string) dynamic.ResourceInterface { return s }

func (s *apiServer) Create(_ context.Context, e *unstructured.Unstructured, _ metav1.CreateOptions, _ ...string) (_ *unstructured.Unstructured, err error) {
	if s.requests++; slices.Contains(s.names, e.GetName()) {
		return nil, apierrors.NewAlreadyExists(eventResource.GroupResource(), e.GetName())
	}
	if s.refuse != nil {
		err = s.refuse(s.requests)
	}
	if err == nil || s.losesAnswers {
		s.names, s.lines = append(s.names, e.GetName()), append(s.lines, fmt.Sprintf("%s %s %s", e.Object["type"], e.Object["reason"], e.Object["message"]))
	}
	return e, err
}

// receive records the entries, lets a Writer run for 20 minutes, and returns its log.
func (s *apiServer) receive(t *testing.T, entries ...watcher.Entry) string {
	var log bytes.Buffer
	synctest.Test(t, func(t *testing.T) {
		var unlisted sync.Once
		w := &Writer{WatchURL: "https://b.example/w/", Now: time.Now, Log: slog.New(slog.NewTextHandler(&log, nil))}
		w.Followed = func(rules.LaneID) (_ rollouts.Followed, client dynamic.Interface) {
			client = s
			if len(entries) == 1 {
				unlisted.Do(func() { client = nil })
			}
			return rollouts.Followed{Workload: workload.ID{Kind: "Deployment", Namespace: "shop", Name: "cart"}, UID: "u"}, client
		}
		lane := &watcher.Lane{OpenWatch: &watcher.Watch{Deployment: *opened.Deployment}}
		for i, e := range entries {
			e.Seq, e.WatchSeq, e.At = uint64(7+i), 7, time.Now()
			w.RecordEntry(lane, e)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
		defer cancel()
		w.Run(ctx)
	})
	return log.String()
}

var opened = watcher.Entry{Kind: watcher.EntryWatchOpened, Deployment: &rules.Deployment{Version: "2.0"}}

func TestEntriesBecomeShortEventsWithTheLink(t *testing.T) {
	ruled := func(kind watcher.EntryKind, power rules.Power, reason string) watcher.Entry {
		return watcher.Entry{Kind: kind, Ruling: &authority.Ruling{DecidingRuleName: "pods", Power: power, Reasons: []string{reason}}}
	}
	for want, entry := range map[string]watcher.Entry{
		"Normal Watching 2.0 is being watched.":  opened,
		"Normal Passed":                          {Kind: watcher.EntryWatchClosed, Outcome: watcher.OutcomePassed},
		"Normal WatchEnded":                      {Kind: watcher.EntryWatchClosed, Outcome: watcher.OutcomeUndecided},
		"Warning Breached 2.0: noise":            ruled(watcher.EntryRulingChanged, rules.PowerNotify, strings.Repeat("noise\x1b[2J\n", 500)),
		"Warning Asking 2.0: Pods crash. Asking": ruled(watcher.EntryRulingChanged, rules.PowerAsk, "Pods crash."),
		"Warning Breached 2.0: Pods crash.":      ruled(watcher.EntryRollbackDecided, rules.PowerAuto, "Pods crash."),
		"Warning Breached 2.0: Pods crash. Not rolling back now: The plan says to only notify you. Code 3.": ruled(watcher.EntryRulingChanged, rules.PowerNotify, "Pods crash. Code 3."),
		"Warning RollbackOrdered": {Kind: watcher.EntryRollbackDecided, RollbackDecision: &watcher.RollbackDecision{DecisionMethod: watcher.DecidedByVotes}},
		"Warning RolledBack":      {Kind: watcher.EntryRollbackEnded, RollbackResult: &actions.RollbackResult{Status: actions.ResultDone}},
		"Warning RollbackFailed":  {Kind: watcher.EntryRollbackEnded, RollbackResult: &actions.RollbackResult{Status: actions.ResultFailed}},
	} {
		var s apiServer
		s.receive(t, entry)
		got := strings.Join(s.lines, "\n")
		if !strings.HasPrefix(got, want) || !strings.HasSuffix(got, " https://b.example/w/7") || len(got) > 1024 || strings.ContainsAny(got, "\n\x1b") {
			t.Errorf("want %q, got %q", want, got)
		}
	}
}

func TestALostAnswerRepeatsNoEvent(t *testing.T) {
	s := apiServer{losesAnswers: true, refuse: func(int) error { return context.DeadlineExceeded }}
	if s.receive(t, opened, watcher.Entry{Kind: watcher.EntryVerdicts}); len(s.lines) != 1 || s.requests != 2 {
		t.Errorf("%d requests wrote %q", s.requests, s.lines)
	}
}

func TestAMissingRightIsReportedOnce(t *testing.T) {
	s := apiServer{refuse: func(int) error { return apierrors.NewForbidden(eventResource.GroupResource(), "", nil) }}
	if log := s.receive(t, opened, opened, opened); strings.Count(log, "grant create on events") != 1 || s.requests != 3 {
		t.Errorf("%d requests logged %s", s.requests, log)
	}
}

func TestTheNewestEventsOutlastAnOutage(t *testing.T) {
	s := apiServer{refuse: func(request int) error { return map[bool]error{true: context.DeadlineExceeded}[request < 10] }}
	s.receive(t, slices.Repeat([]watcher.Entry{opened}, maxWaiting+3)...)
	if len(s.lines) != maxWaiting || !strings.HasSuffix(s.lines[0], "/10") {
		t.Errorf("got %d Events, first %q", len(s.lines), s.lines[:min(1, len(s.lines))])
	}
}
