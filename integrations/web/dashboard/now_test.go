package dashboard

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestNowSaysWhatIsWrongWhatHappensWhenAndWhatToPress(t *testing.T) {
	f := newFixture()
	f.expectTextsInOrder(t, "/", "No deployment is being watched", "bakewatch announce")
	f.addService("accounts").measure(rules.VerdictHealthy, 0.003)
	f.addService("mail").measure(rules.VerdictLowTraffic, 0)
	f.addService("checkout", askOnCall).breach()
	f.now = f.now.Add(96 * time.Second)
	f.addService("basket", askOnCall).breach()
	f.expectTextsInOrder(t, "/",
		"Answer by 02:10: checkout 2.4.0", "checkout 2.4.0 fails 4.1% of requests", "2.3.9 fails 0.3% in the same minutes. 2.4.0 gets 25% of the traffic.",
		"8 min 24 s left to answer", "Without an answer by 02:10, 2.4.0 stays live.", "Roll back to 2.3.9", "Keep 2.4.0", "I’m looking",
		"basket 2.4.0 fails", "In progress 2", "mail 2.4.0", "Too little traffic", "accounts 2.4.0", "Healthy so far", "Ended in the last 24 hours 4")
	for _, filter := range []string{"q=MAIL", "owner=team-m&environment=production"} {
		f.expectTextsInOrder(t, "/?"+filter, "Approval requests that your filter hides: 2", "In progress 1", "mail 2.4.0")
	}
	f.expectTextsInOrder(t, "/?environment=staging", "No deployment in progress matches your filter")
}

func TestNowBeginsWithServicesThatAreLeftBroken(t *testing.T) {
	f := newFixture()
	failed, stillBad := f.addService("checkout"), f.addService("search")
	path := failed.watchPath()
	failed.breach()
	failed.endRollback(actions.ResultFailed)
	stillBad.breach()
	stillBad.endRollback(actions.ResultDone)
	stillBad.wait(11 * time.Minute)
	stillBad.breach()
	f.expectTextsInOrder(t, "/", "checkout 2.4.0 couldn't be rolled back", "deploy 2.3.9 yourself", "search 2.4.0 was rolled back", "didn’t see it recover", "No deployment")
	failed.deploy("2.4.1")
	stillBad.deploy("2.4.1")
	if strings.Contains(f.fetchHTML("/", "ben"), `class="waiting`) || strings.Contains(f.fetchHTML(path, "ben"), "yourself") {
		t.Error("a newer deployment doesn't end the call for a person")
	}
}

// newBusyFixture has watches with five rules and full curves. The last one by name has a question.
func newBusyFixture(watches int) *fixture {
	f := newFixture()
	for i := range watches {
		f.addService(fmt.Sprintf("service-%05d", i), askOnCall, watchertest.WithRules("errors", "slow", "restarts", "memory", "queue"))
	}
	for i := range rules.MaxCurvePoints {
		f.now = f.now.Add(15 * time.Second)
		f.lanes[0].measure(rules.VerdictHealthy, 0.001*float64(i%7))
	}
	for _, l := range f.lanes {
		l.curve, l.evaluations = f.lanes[0].curve, f.lanes[0].evaluations
	}
	f.lanes[watches-1].breach()
	return f
}

func TestNowStaysSmallWithAThousandWatches(t *testing.T) {
	f := newBusyFixture(1000)
	f.lanes[998].measure(rules.VerdictBlind, 0)
	f.expectTextsInOrder(t, "/", "service-00999 2.4.0 fails", "In progress 999", "service-00998", "service-00000", "And 898 more")
	if size := len(f.fetchHTML("/", "ben")); size > 300_000 {
		t.Errorf("the page has %d bytes", size)
	}
}

// BenchmarkNow compares the page with the JSON that a script in the browser would need to draw it.
func BenchmarkNow(b *testing.B) {
	for _, watches := range []int{10, 1000, 5000} {
		f := newBusyFixture(watches)
		b.Run(fmt.Sprint("watches=", watches, "/page"), func(b *testing.B) { reportFirstByteAndSize(b, f.newHandler("ben")) })
		b.Run(fmt.Sprint("watches=", watches, "/json"), func(b *testing.B) {
			reportFirstByteAndSize(b, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				lanes, _ := f.listLanes(r.Context())
				json.NewEncoder(w).Encode(lanes)
			}))
		})
	}
}

func reportFirstByteAndSize(b *testing.B, h http.Handler) {
	server := httptest.NewServer(h)
	defer server.Close()
	var waits []time.Duration
	var size int64
	for b.Loop() {
		started := time.Now()
		response, err := http.Get(server.URL)
		if err != nil {
			b.Fatal(err)
		}
		waits = append(waits, time.Since(started))
		size, _ = io.Copy(io.Discard, response.Body)
		response.Body.Close()
	}
	slices.Sort(waits)
	b.ReportMetric(waits[len(waits)/2].Seconds()*1000, "median-first-byte-ms")
	b.ReportMetric(float64(size)/1000, "KB")
}
