//go:build long

package alertmanager_test

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	apiv2 "github.com/prometheus/alertmanager/api/v2"
	"github.com/prometheus/alertmanager/config"
	"github.com/prometheus/alertmanager/eventrecorder"
	"github.com/prometheus/alertmanager/labelset"
	"github.com/prometheus/alertmanager/provider/mem"
	"github.com/prometheus/client_golang/prometheus"
)

// inMemoryAlertmanager is Alertmanager's own API over its own store of alerts.
type inMemoryAlertmanager struct {
	t          *testing.T
	apiHandler http.Handler
	alertStore *mem.Alerts
}

func newInMemoryAlertmanager(t *testing.T) *inMemoryAlertmanager {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	store, err := mem.NewAlerts(context.Background(), time.Hour, 0, nil, log, eventrecorder.NopRecorder(), prometheus.NewRegistry(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Close)
	api, err := apiv2.NewAPI(store, nil, nil, nil, log, prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Load("route: { receiver: team }\nreceivers: [{ name: team }]\n")
	if err != nil {
		t.Fatal(err)
	}
	api.Update(cfg, func(context.Context, labelset.LabelSet) {})
	return &inMemoryAlertmanager{t: t, apiHandler: api.Handler, alertStore: store}
}

// forwardRequest sends a request with this body to the API.
func (s *inMemoryAlertmanager) forwardRequest(r *http.Request, body []byte) *httptest.ResponseRecorder {
	recorder := httptest.NewRecorder()
	again := r.Clone(context.Background())
	again.Body = http.NoBody
	request := httptest.NewRequest(r.Method, r.URL.String(), bytes.NewReader(body))
	request.Header = again.Header
	s.apiHandler.ServeHTTP(recorder, request)
	return recorder
}

// apiAlert is an alert in the API's format.
type apiAlert struct {
	Labels       map[string]string `json:"labels"`
	Annotations  map[string]string `json:"annotations"`
	StartsAt     time.Time         `json:"startsAt"`
	EndsAt       time.Time         `json:"endsAt"`
	GeneratorURL string            `json:"generatorURL"`
	Fingerprint  string            `json:"fingerprint"`
}

func (s *inMemoryAlertmanager) listFiringAlerts() (alerts []apiAlert) {
	s.t.Helper()
	recorder := httptest.NewRecorder()
	s.apiHandler.ServeHTTP(recorder, httptest.NewRequest(http.MethodGet, "/api/v2/alerts", nil))
	if err := json.Unmarshal(recorder.Body.Bytes(), &alerts); err != nil || recorder.Code != http.StatusOK {
		s.t.Fatalf("%d %s: %v", recorder.Code, recorder.Body, err)
	}
	return alerts
}
