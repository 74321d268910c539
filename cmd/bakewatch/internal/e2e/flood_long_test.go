//go:build long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

const floodSize = 600

func TestQuestionIsNotDelayedByMadeUpServices(t *testing.T) {
	t.Parallel()
	s := newDaemonFixture(t, startTestPrometheusWithTarget(t), "flooded", daemonFixtureOptions{RequiresVote: true})
	fivePerSecond := rate.NewLimiter(5, 1)
	slowPager := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fivePerSecond.Wait(r.Context()) == nil {
			s.handleNotificationWebhook(w, r)
		}
	}))
	t.Cleanup(slowPager.Close)
	s.createOrReplaceDaemonFile("pager.url", slowPager.URL)
	s.withStoppedDaemonStore(func(_ *nats.Conn, journal *nats.Journal) { s.writePassedDeploymentToJournal(journal) })
	daemon := s.startDaemon("")
	testkit.ExpectWithin(t, testkit.Patience, "the daemon answers", func() bool { return s.listLanes() != nil })

	s.publishMadeUpServices()
	s.setLiveVersion("2.0.0")
	s.publishDeploymentEvent(newFinishedTestDeployment(s.Service, "2.0.0"))

	question := s.waitForNotifications("the question", func(m actions.Message) bool { return m.Question != nil })[0]
	delay := time.Since(question.At)
	if t.Logf("the question took %s", delay); delay > 30*time.Second {
		t.Error("want at most 30s; behind a message for each service, it would take 2m")
	}
	summaries := s.waitForNotifications("the summary", func(m actions.Message) bool { return m.Topic == "no-plan" })
	if len(summaries) != 1 || summaries[0].Title != "600 deployments went live without a rollback plan" {
		t.Errorf("got %d messages, the first: %s", len(summaries), summaries[0].PlainText())
	}
	if lanes := s.awaitLanes(); len(lanes) != floodSize+1 {
		t.Errorf("%d services are listed", len(lanes))
	}
	daemon.stopGracefully()
}

func (s *daemonFixture) publishMadeUpServices() {
	s.Helper()
	published := s.tryOnceWithNATS(func(ctx context.Context, conn *nats.Conn) error {
		for i := range floodSize {
			subject, event, err := events.Encode(newFinishedTestDeployment(fmt.Sprint("made-up-", i), "1.0.0"))
			if err = errors.Join(err, conn.RawConn().Publish(subject, event)); err != nil {
				return err
			}
		}
		return conn.RawConn().FlushWithContext(ctx)
	})
	if !published {
		s.Fatal("the events couldn't be published")
	}
}

// waitForNotifications returns the matching notifications as soon as there is one.
func (s *daemonFixture) waitForNotifications(what string, matches func(actions.Message) bool) (found []actions.Message) {
	s.Helper()
	testkit.ExpectWithin(s.T, testkit.Patience, what+" arrives", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		found = slices.DeleteFunc(slices.Clone(s.receivedNotifications), func(m actions.Message) bool { return !matches(m) })
		return len(found) > 0
	})
	return found
}
