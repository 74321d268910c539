//go:build long

package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
)

func TestNothingFailsSilently(t *testing.T) {
	t.Parallel()
	runOverlappingSubtests(t, map[string]func(operatorFixture){
		"a damaged lane":   testDamagedLaneIsReportedAndRepaired,
		"a shortened file": testShortenedJournalIsPagedAndClearedByAPerson,
		"an unknown lane":  testLaneWithoutReadableEntryIsPaged,
		"a refused entry":  testRefusedDecisionIsPaged,
		"status 401":       newPrometheusPageTest("status 401", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(401) }),
		"a timeout":        newPrometheusPageTest("timeout", func(_ http.ResponseWriter, r *http.Request) { r.ParseForm(); <-r.Context().Done() }),
		"partial data": newPrometheusPageTest("partial data", func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, `{"status":"success","warnings":["a store is down"],"data":{"resultType":"vector","result":[]}}`)
		}),
	}, func(t *testing.T, test func(operatorFixture)) { test(newOperatorFixture(t)) })
}

func testDamagedLaneIsReportedAndRepaired(s operatorFixture) {
	s.replaceInFile("plan.toml", `bake     = "40s"`, `bake = "8s"`, `bake_min = "30s"`, `bake_min = "8s"`)
	s.letFirstVersionPass()
	s.withStoppedDaemonStore(func(conn *nats.Conn, _ *nats.Journal) {
		stream, _ := conn.JetStream().Stream(s.Context(), nats.JournalStreamName)
		last, _ := stream.GetLastMsgForSubject(s.Context(), ">")
		conn.JetStream().Publish(s.Context(), last.Subject, fmt.Appendf(nil,
			`{"lane":{"service":"shop","environment":"production"},"kind":"closed","prev":"%x","ledger":{"past":[{"took":"-2s"}]}}`, sha256.Sum256(last.Data)))
	})
	s.startDaemon("")
	s.waitForHTTP("/-/ready", 503, `"-2s"`)
	s.waitForHTTP("/metrics", 200, "\nbakewatch_lanes_damaged 1")
	page := s.waitForNotification("lane-damaged", `"-2s"`)
	if page.Audience != actions.AudiencePage {
		s.Errorf("sent to %s", page.Audience)
	}

	_, repair, _ := strings.Cut(page.Lines[1], ": bakewatch ")
	s.runCommand(strings.Fields(repair)...)
	s.waitForHTTP("/-/ready", 200, "ready")
	s.waitForNotification("lane-damaged", "Resolved")
	s.waitForNotification("closed", "passed")
	s.deployAndAnnounce("2.0.0")
	s.expectOneRollbackTo("1.0.0")
	if out, code := s.runCommand("journal", "verify"); code != 1 || !strings.Contains(out, `"-2s"`) || strings.Contains(out, "was changed") {
		s.Errorf("journal verify: exit %d: %s", code, out)
	}
}

func testShortenedJournalIsPagedAndClearedByAPerson(s operatorFixture) {
	s.letFirstVersionPass()
	block := filepath.Join(s.storeDir(), "jetstream", "$G", "streams", nats.JournalStreamName, "msgs", "1.blk")
	before, err := os.Stat(block)
	if err != nil {
		s.Fatal(err)
	}
	daemon := s.startDaemon("")
	s.publishDeploymentEvent(newFinishedTestDeployment(s.Service, "1.1.0"))
	s.waitForNotification("opened", "1.1.0")
	daemon.stopGracefully()
	if err := os.Truncate(block, before.Size()+100); err != nil {
		s.Fatal(err)
	}
	s.startDaemon("")
	if page := s.waitForNotification("store-damaged", "production/shop"); page.Audience != actions.AudiencePage {
		s.Errorf("sent to %s", page.Audience)
	}
	s.waitForHTTP("/-/ready", 503, "lost entries")
	s.deployAndAnnounce("2.0.0")
	s.waitForNotification("ruled", "may have missed a deployment")
	if out, code := s.runCommand("journal", "verify"); code != 1 || !strings.Contains(out, "lost") || len(s.readPerformedRollbacks()) > 0 {
		s.Errorf("journal verify: exit %d: %s; rollbacks: %v", code, out, s.readPerformedRollbacks())
	}
	if out, code := s.runCommand("arm", "--after-damage", "--service", "shop", "--as", "ben"); code != 0 {
		s.Fatalf("arm: exit %d: %s", code, out)
	}
	s.expectOneRollbackTo("1.0.0")
}

func testLaneWithoutReadableEntryIsPaged(s operatorFixture) {
	s.letFirstVersionPass()
	s.withStoppedDaemonStore(func(conn *nats.Conn, _ *nats.Journal) {
		stream, _ := conn.JetStream().Stream(s.Context(), nats.JournalStreamName)
		last, _ := stream.GetLastMsgForSubject(s.Context(), ">")
		tokens := strings.Split(last.Subject, ".")
		tokens[len(tokens)-2] = strings.Repeat("a", len(tokens[len(tokens)-2])) // another lane
		conn.JetStream().Publish(s.Context(), strings.Join(tokens, "."), []byte("garbage"))
	})
	s.startDaemon("")
	s.waitForNotification("lane-damaged", "unknown service")
}

func (s operatorFixture) limitEntrySize(bytes int32) {
	s.repeatWithNATS("the limit is set", func(ctx context.Context, conn *nats.Conn) error {
		stream, err := conn.JetStream().Stream(ctx, nats.JournalStreamName)
		if err != nil {
			return err
		}
		config := stream.CachedInfo().Config
		config.MaxMsgSize = bytes
		_, err = conn.JetStream().UpdateStream(ctx, config)
		return err
	})
}

func testRefusedDecisionIsPaged(s operatorFixture) {
	s.replaceInFile("bakewatch.toml", `all  = "none"`, `all = "1 in 1h"`)
	s.letFirstVersionPass()
	s.startDaemon("")
	s.publishDeploymentEvent(newFinishedTestDeployment(s.Service, "2.0.0"))
	s.waitForNotification("opened", "2.0.0")
	s.limitEntrySize(1)
	s.setLiveVersion("2.0.0")
	s.waitForNotification("journal-failed", "exceeds maximum")
	s.limitEntrySize(-1)
	s.expectOneRollbackTo("1.0.0")
	s.waitForNotification("journal-failed", "Resolved")
}

func newPrometheusPageTest(cause string, prometheus http.HandlerFunc) func(operatorFixture) {
	return func(s operatorFixture) {
		server := httptest.NewServer(prometheus)
		s.Cleanup(server.Close)
		s.replaceInFile("bakewatch.toml", s.PrometheusURL, server.URL, "settle =", "timeout = '2s'\nsettle =")
		s.replaceInFile("plan.toml", `blind_for = "60s"`, `blind_for = "5s"`)
		s.startDaemon("")
		s.publishDeploymentEvent(newFinishedTestDeployment(s.Service, "1.0.0"))
		s.waitForNotification("blind", cause)
	}
}
