package events

import (
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// undescriptiveFields say which deployment it is or how to treat it, or Bakewatch sets them itself.
var undescriptiveFields = strings.Fields(`EventID Service Environment Version Step Strategy StageName Slot FeatureFlag Cohort PreviousVersion
	OccurredAt IsReversible ShouldWatchAgain Labels FailureStatus StoppedReason MovesTo Revision PreviousRevision WasPreviousHealthy
	IsAdjustment IsJob SharesSeriesWith Image FloatingVersions Differences RollbackDoubt Evidence EventSource Repairs ProvenSender UnknownFieldsByName`)

// readFromReport returns what the report keeps of an event, after a later one that adds nothing. Both use the same JSON keys.
func readFromReport(t *testing.T, d rules.Deployment) (kept rules.Deployment) {
	t.Helper()
	var history report.History
	history.AddEntry(watcher.Entry{Seq: 1, Kind: watcher.EntryWatchOpened, Lane: d.LaneID(), Deployment: &d, Plan: watchertest.NewPlan(), Ledger: &watcher.Ledger{}})
	history.AddEntry(watcher.Entry{Seq: 2, Kind: watcher.EntryNoted, NoteTopic: deployed.Amended, Lane: d.LaneID(), WatchSeq: 1, Deployment: &rules.Deployment{Version: d.Version}})
	text, err := json.Marshal(history.FindRelease("1").Change)
	if err = errors.Join(err, json.Unmarshal(text, &kept)); err != nil {
		t.Fatal(err)
	}
	return kept
}

func TestEachDescriptiveFieldOfAnEventReachesTheReport(t *testing.T) {
	samples := map[reflect.Type]reflect.Value{
		reflect.TypeFor[string]():            reflect.ValueOf("abc1234"),
		reflect.TypeFor[[]string]():          reflect.ValueOf([]string{"abc1234"}),
		reflect.TypeFor[map[string]string](): reflect.ValueOf(map[string]string{"users": "https://example.com/a"}),
		reflect.TypeFor[time.Time]():         reflect.ValueOf(time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC)),
	}
	for field := range reflect.TypeFor[rules.Deployment]().Fields() {
		if slices.Contains(undescriptiveFields, field.Name) {
			continue
		}
		sample, hasSample := samples[field.Type]
		if !hasSample {
			t.Fatalf("%s needs a sample of its type, or a place in undescriptiveFields", field.Name)
		}
		sent := rules.Deployment{EventID: "a", Service: "shop", Environment: "production", Version: "1"}
		reflect.ValueOf(&sent).Elem().FieldByIndex(field.Index).Set(sample)
		body, err := json.Marshal(sent)
		if err != nil {
			t.Fatal(err)
		}
		read, err := Reader{}.ReadRecorded(Message{Subject: "deployments.production.shop", Data: body})
		if err != nil {
			t.Fatalf("%s: %v", field.Name, err)
		}
		for place, got := range map[string]rules.Deployment{
			"the parser of events": read.Deployment,
			"deployed.Merge":       deployed.Merge(rules.Deployment{}, sent),
			"report.Change":        readFromReport(t, sent),
		} {
			if !reflect.DeepEqual(reflect.ValueOf(got).FieldByIndex(field.Index).Interface(), sample.Interface()) {
				t.Errorf("%s drops %s. If that doesn't describe the release, add it to undescriptiveFields", place, field.Name)
			}
		}
	}
}
