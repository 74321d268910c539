package intake

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// FuzzHTTPEvents checks that the sender is told the truth: an event is refused as invalid, or the
// stream's reader gets the same deployment.
func FuzzHTTPEvents(f *testing.F) {
	const native = `{"id": "1", "service": "shop", "environment": "eu/1.a", "version": "1", "status": "failed", "x": [1e9]}`
	const cloudEvent = `{"specversion": "1.0", "id": "1", "source": "/ci", "type": "deployed", "data": ` + native + `}`
	f.Add(uint8(0), "", "", []byte(native))
	f.Add(uint8(0), "application/cloudevents-batch+json", "", []byte("["+cloudEvent+", 1]"))
	f.Add(uint8(1), "", "service=shop", []byte("payload="+url.QueryEscape(`{"version": 1.10, "state": "pending"}`)))
	recorded, _ := filepath.Glob("../../e2e/testdata/tools/*/*.json")
	for _, file := range recorded {
		body, _ := os.ReadFile(file)
		f.Add(uint8(0), "application/json", "", body)
	}
	catalog := configs.ShippedEventCatalog()
	catalog.Sources = []*eventsource.Source{{Name: "any"}, {Name: "own", Expressions: eventsource.Expressions{Status: `"ok"`, Fields: "body", Service: "query.service", Version: "body.version"}}}
	for _, reading := range catalog.Readings {
		catalog.Sources = append(catalog.Sources, &eventsource.Source{Name: reading.Name, Use: reading.Name})
	}
	config, reader := &settings.Snapshot{LoadedConfig: configs.LoadedConfig{DaemonConfig: &configs.DaemonConfig{Events: catalog}}}, events.Reader{Catalog: catalog}
	f.Fuzz(func(t *testing.T, source uint8, contentType, rawQuery string, body []byte) {
		query, _ := url.ParseQuery(rawQuery)
		in := toMessageWithoutSecrets(config, web.EventRequest{Headers: http.Header{"Content-Type": {contentType}}, Query: query, Body: body}, catalog.Sources[int(source)%len(catalog.Sources)])
		messages := []events.Message{in}
		if events.IsBatch(in) {
			messages, _ = events.SplitBatch(in)
		}
		for _, in := range messages {
			first, _ := reader.Read(in, time.Now())
			now := first.Deployment.OccurredAt // of a recorded payload
			first, err := reader.Read(in, now)
			var stored events.Message
			if err == nil {
				stored.Subject, stored.Data, err = encodeAsNativeEvent(first.Deployment)
			}
			if err != nil {
				if !slices.Contains([]reflect.Type{reflect.TypeFor[*events.InvalidEventError](), reflect.TypeFor[*events.NothingToWatchError]()}, reflect.TypeOf(err)) {
					t.Fatalf("the sender would get 503 for %v", err)
				}
				continue
			}
			second, err := reader.Read(stored, now)
			first.Deployment.UnknownFieldsByName, second.Deployment.UnknownFieldsByName = nil, nil
			want, _ := json.Marshal(first.Deployment)
			if got, _ := json.Marshal(second.Deployment); err != nil || string(got) != string(want) {
				t.Fatalf("read %+v, but stored %+v, %v", first.Deployment, second.Deployment, err)
			}
		}
	})
}
