package web_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// fakePreparationReceiver finds only version 2 ready, and repeats what it was told about the sender.
type fakePreparationReceiver struct{ desk *fakeDesk }

func (fakePreparationReceiver) HasSourceSecret(name string) bool { return name == "ci" }

func (f fakePreparationReceiver) AnswerReady(_ context.Context, in web.PreparationRequest) (watcher.ReadyAnswer, error) {
	return watcher.ReadyAnswer{
		Readiness:         rules.Readiness{IsReady: in.Query.Get("version") == "2", Conditions: []rules.ConditionResult{{Condition: "freeze", State: rules.ConditionUnknown, Text: "Why."}}},
		Lane:              rules.LaneID{Service: "checkout", Environment: "production"},
		NotRecordedReason: fmt.Sprintf("reads=%t source=%s access=%v", in.IsReadOnly, in.SourceName, in.AccessErr),
	}, f.desk.returnedError
}

func (f fakePreparationReceiver) RecordEvidence(context.Context, web.PreparationRequest) (watcher.EvidenceReceipt, error) {
	return watcher.EvidenceReceipt{Lane: rules.LaneID{Service: "checkout", Environment: "production"}, TestResults: []watcher.RecordedTestResult{{}}}, f.desk.returnedError
}

func TestReadyIsAGateAndSaysHowTheSenderGotIn(t *testing.T) {
	open := startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(*web.APIAndPagesConfig) {})
	guarded := startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(c *web.APIAndPagesConfig) { c.WebConfigFile = writeBasicAuthWebConfigFile(t) })
	proxy := map[string]string{"X-Forwarded-For": "192.0.2.1"}
	for name, test := range map[string]struct {
		base    string
		request testHTTPRequest
		status  int
		text    string
	}{
		"yes":                          {open, testHTTPRequest{method: "GET", path: "ready?version=2"}, http.StatusOK, "reads=true"},
		"no":                           {open, testHTTPRequest{method: "GET", path: "ready?version=3"}, http.StatusForbidden, `"ready":false`},
		"no without a gate":            {open, testHTTPRequest{method: "GET", path: "ready?version=3&gate=none"}, http.StatusOK, `"ready":false`},
		"a local sender":               {open, testHTTPRequest{method: "POST", path: "ready?version=2"}, http.StatusOK, "reads=false source= access=\\u003cnil"},
		"a stranger":                   {open, testHTTPRequest{method: "POST", path: "ready?version=2", headers: proxy}, http.StatusOK, "through a proxy"},
		"no password":                  {guarded, testHTTPRequest{method: "POST", path: "ready?version=2"}, http.StatusUnauthorized, ""},
		"a source without a secret":    {guarded, testHTTPRequest{method: "POST", path: "evidence?source=other"}, http.StatusUnauthorized, ""},
		"a secret replaces it":         {guarded, testHTTPRequest{method: "POST", path: "ready?version=2&source=ci"}, http.StatusOK, "source=ci access=no password"},
		"but not for GET":              {guarded, testHTTPRequest{method: "GET", path: "ready?version=2&source=ci"}, http.StatusUnauthorized, ""},
		"nor for other paths":          {guarded, testHTTPRequest{method: "POST", path: "verdict?service=checkout&source=ci"}, http.StatusUnauthorized, ""},
		"a report instead of a result": {open, testHTTPRequest{method: "POST", path: "evidence", body: strings.Repeat("x", 2<<20)}, http.StatusRequestEntityTooLarge, "summaries"},
	} {
		test.request.path = web.APIPathPrefix + test.request.path
		if response, text := test.request.send(t, test.base); response.StatusCode != test.status || !strings.Contains(text, test.text) {
			t.Errorf("%s: %d %s", name, response.StatusCode, text)
		}
	}
}
