//go:build long

package e2e

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	natsgo "github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const toolTestDaemonFile = `plans = ["plan-*.toml"]
nats = { store = "nats", listen = "127.0.0.1:0" }
http = { listen = "127.0.0.1:0" }
prometheus.main.url = %q
`

const toolTestPlan = `service = %q
environments = ["production", "staging", "qa"]
owner = "team"
rule = [{ name = "any", kind = "query", judge = "threshold", expr = "scene_broken", max = 0 }]
notify.chat = ["log"]
`

// toolDelivery is a payload in which "shop" is renamed, so that it has a lane of its own.
type toolDelivery struct {
	*toolPayload
	tool, name, shopName string
	httpHeaders          map[string]string
}

func TestPayloadsOfEveryToolReachTheJournal(t *testing.T) {
	t.Parallel()
	for _, transport := range []string{"NATS", "HTTP"} {
		t.Run(transport, func(t *testing.T) {
			t.Parallel()
			s := &daemonFixture{T: t, Dir: t.TempDir(), daemonOutput: &testkit.Output{}, webhookSecret: rand.Text()}
			deliveries := s.configureEveryTool()
			url := s.startDaemon("").waitForHTTPURL()
			conn := s.openNATSConnOrNil(t.Context())
			if conn == nil {
				t.Fatal("can't connect to NATS")
			}
			defer conn.RawConn().Close()
			for _, d := range deliveries {
				if want := d.WantFields; want["step"] == "cancelled" {
					s.publishDeploymentEvent(rules.Deployment{EventID: "start", Service: want["service"], Environment: want["environment"], Version: want["version"], Step: rules.DeploymentStarted})
				}
				body, headers := d.render()
				if transport == "HTTP" {
					s.postAsTool(url, d, body, headers)
				} else if _, err := conn.JetStream().PublishMsg(t.Context(), &natsgo.Msg{Subject: "cd." + d.tool, Data: body, Header: natsgo.Header(headers)}); err != nil {
					t.Fatal(err)
				}
			}
			s.waitUntilEventsHandled(conn)
			entries := s.readJournal()
			for _, d := range deliveries {
				t.Run(d.name, func(t *testing.T) { d.expectJournalEntries(t, entries) })
			}
			s.expectDeadLettersOfRefusedPayloads(conn, deliveries)
		})
	}
}

func (s *daemonFixture) configureEveryTool() (deliveries []toolDelivery) {
	config := fmt.Sprintf(toolTestDaemonFile, startTestPrometheusWithTarget(s.T).serverURL)
	for _, reading := range configs.ShippedEventCatalog().Readings {
		cases := loadToolCases(s.T, reading.Name)
		config += fmt.Sprintf("[events.%[1]s]\nuse = '%[1]s'\npath = '/events/%[1]s'\nsubject = 'cd.%[1]s'\n%s\n", reading.Name, cases.Authentication)
		for name, p := range cases.Payloads {
			shopName := fmt.Sprintf("shop%03d", len(deliveries))
			p.body = strings.ReplaceAll(p.body, "shop", shopName)
			for _, values := range []map[string]string{p.Headers, p.WantFields} {
				for key, value := range values {
					values[key] = strings.ReplaceAll(value, "shop", shopName)
				}
			}
			s.createOrReplaceDaemonFile("plan-"+shopName+".toml", fmt.Sprintf(toolTestPlan, cmp.Or(p.WantFields["service"], shopName)))
			deliveries = append(deliveries, toolDelivery{p, reading.Name, reading.Name + "/" + name, shopName, cases.HTTPHeaders})
		}
	}
	s.createOrReplaceDaemonFile("secret", s.webhookSecret)
	s.createOrReplaceDaemonFile("bakewatch.toml", config)
	return deliveries
}

// postAsTool posts the payload with the right secret and with a wrong one.
func (s *daemonFixture) postAsTool(url string, d toolDelivery, body []byte, headers http.Header) {
	status := http.StatusAccepted
	if d.WantIgnored {
		status = http.StatusOK
	} else if d.WantRefusal != "" {
		status = http.StatusBadRequest
	}
	for secret, want := range map[string]int{s.webhookSecret: status, "wrong": http.StatusUnauthorized} {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write(body)
		values := strings.NewReplacer("@ID@", rand.Text(), "@SECRET@", secret, "@HMAC@", hex.EncodeToString(mac.Sum(nil)),
			"@BASIC@", base64.StdEncoding.EncodeToString([]byte("tool:"+secret)))
		request, _ := http.NewRequest(http.MethodPost, url+"/events/"+d.tool, bytes.NewReader(body))
		request.Header = headers.Clone()
		request.Header.Set("Content-Type", "application/json")
		for name, value := range d.httpHeaders {
			request.Header.Set(name, values.Replace(value))
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			s.Fatal(err)
		}
		isThrottled := secret == "wrong" && response.StatusCode == http.StatusTooManyRequests
		if answer, _ := io.ReadAll(response.Body); response.StatusCode != want && !isThrottled {
			s.Errorf("%s: want status %d, got %s", d.name, want, answer)
		}
		response.Body.Close()
	}
}

func (d toolDelivery) expectJournalEntries(t *testing.T, all []watcher.Entry) {
	entries := slices.DeleteFunc(slices.Clone(all), func(e watcher.Entry) bool { return !strings.Contains(e.Lane.Service, d.shopName) })
	switch {
	case d.WantFields == nil && len(entries) == 0:
	case d.WantFields == nil || len(entries) == 0 || entries[0].Kind != watcher.EntryWatchOpened:
		t.Errorf("want a watch: %t, got:\n%s", d.WantFields != nil, formatEntriesForTestFailure(entries))
	case d.WantFields["step"] != "cancelled":
		d.WantFields["source"] = cmp.Or(d.WantFields["source"], d.tool)
		expectDeploymentFields(t, *entries[0].Deployment, d.WantFields)
	case !slices.ContainsFunc(entries, func(e watcher.Entry) bool { return e.Outcome == watcher.OutcomeCancelled || e.FailsRollout }):
		t.Errorf("the rollout is neither cancelled nor failed:\n%s", formatEntriesForTestFailure(entries))
	}
}

func (s *daemonFixture) expectDeadLettersOfRefusedPayloads(conn *nats.Conn, deliveries []toolDelivery) {
	letters, err := conn.ListDeadLetters(s.Context(), 1000)
	letters = slices.DeleteFunc(letters, func(l nats.DeadLetter) bool { return l.IsUnverified })
	refused := slices.DeleteFunc(slices.Clone(deliveries), func(d toolDelivery) bool { return d.WantRefusal == "" })
	if err != nil || len(letters) != len(refused) {
		s.Fatalf("want %d dead letters, got %+v: %v", len(refused), letters, err)
	}
	for _, d := range refused {
		if !slices.ContainsFunc(letters, func(l nats.DeadLetter) bool {
			return strings.Contains(l.Reason, "[events."+d.tool+"]") && strings.Contains(l.Reason, d.WantRefusal)
		}) {
			s.Errorf("%s has no dead letter with its source and reason: %+v", d.name, letters)
		}
	}
}
