package e2e

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/BurntSushi/toml"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// toolCases is one cases.toml. testdata/tools/README.md explains it.
type toolCases struct {
	Authentication string                  `toml:"authentication"`
	HTTPHeaders    map[string]string       `toml:"http_headers"`
	Payloads       map[string]*toolPayload `toml:"case"`
}

type toolPayload struct {
	Headers     map[string]string `toml:"headers"`
	WantFields  map[string]string `toml:"fields"`
	WantIgnored bool              `toml:"ignored"`
	WantRefusal string            `toml:"refused"`
	body        string
}

func loadToolCases(t *testing.T, tool string) (cases toolCases) {
	t.Helper()
	dir := filepath.Join("testdata/tools", tool)
	if meta, err := toml.DecodeFile(dir+"/cases.toml", &cases); err != nil || len(meta.Undecoded()) > 0 {
		t.Fatalf("%s: %v, unknown keys: %v", dir, err, meta.Undecoded())
	}
	if files, _ := filepath.Glob(dir + "/*.json"); len(files) != len(cases.Payloads) {
		t.Fatalf("%s has %d payloads and %d cases", dir, len(files), len(cases.Payloads))
	}
	for name, p := range cases.Payloads {
		body, err := os.ReadFile(filepath.Join(dir, name+".json"))
		if err != nil {
			t.Fatal(err)
		}
		p.body = string(body)
	}
	return cases
}

// render returns the payload as the tool would send it now.
func (p *toolPayload) render() ([]byte, http.Header) {
	now := time.Now().UTC()
	values := strings.NewReplacer("@ID@", rand.Text(), "@NOW@", now.Format(time.RFC3339), "@DATE_TIME@", now.Format(time.DateTime),
		"@SECONDS@", fmt.Sprint(now.Unix()), "@MILLIS@", fmt.Sprint(now.UnixMilli()))
	headers := http.Header{}
	for name, value := range p.Headers {
		headers.Set(name, values.Replace(value))
	}
	return []byte(values.Replace(p.body)), headers
}

func expectDeploymentFields(t *testing.T, d rules.Deployment, want map[string]string) {
	t.Helper()
	var got map[string]any
	text, _ := json.Marshal(d)
	json.Unmarshal(text, &got)
	for name, value := range want {
		if got[name] != value {
			t.Errorf("%s is %q, want %q", name, got[name], value)
		}
	}
}

// readToolEvent reads an event that arrives at a source with this `use`.
func readToolEvent(use string, body []byte, headers http.Header) (events.Event, error) {
	catalog := configs.ShippedEventCatalog()
	catalog.Sources = []*eventsource.Source{{Name: "tool", Use: use}}
	return events.Reader{Catalog: catalog}.Read(events.Message{SourceName: "tool", Data: body, Headers: headers}, time.Now())
}

func TestPayloadsOfEveryToolAreDetectedAndRead(t *testing.T) {
	t.Parallel()
	for _, reading := range configs.ShippedEventCatalog().Readings {
		for name, p := range loadToolCases(t, reading.Name).Payloads {
			t.Run(reading.Name+"/"+name, func(t *testing.T) {
				body, headers := p.render()
				e, err := readToolEvent("", body, headers)
				_, isIgnored := errors.AsType[*events.NothingToWatchError](err)
				isRefused := err != nil && !isIgnored
				if e.ReadingName != reading.Name || isIgnored != p.WantIgnored || isRefused != (p.WantRefusal != "") || !strings.Contains(fmt.Sprint(err), p.WantRefusal) {
					t.Fatalf("read by %s as %q of %q: %v", e.ReadingName, e.Deployment.Step, e.Deployment.Version, err)
				}
				expectDeploymentFields(t, e.Deployment, p.WantFields)
			})
		}
	}
}
