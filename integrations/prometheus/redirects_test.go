package prometheus_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/common/config"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

var clientsWithCredentials = map[string]config.HTTPClientConfig{
	"a password": {FollowRedirects: true, BasicAuth: &config.BasicAuth{Username: "ana", Password: "hunter2"}},
	"a token":    {FollowRedirects: true, Authorization: &config.Authorization{Credentials: "hunter2"}},
	"a header":   {FollowRedirects: true, HTTPHeaders: &config.Headers{Headers: map[string]config.Header{"X-Api-Key": {Secrets: []config.Secret{"hunter2"}}}}},
}

// startRedirectToOtherServer names the other server by the host, and fails the test if that gets a credential.
func startRedirectToOtherServer(t *testing.T, host string) (url string) {
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization")+r.Header.Get("X-Api-Key") != "" {
			t.Errorf("the other server got %v", r.Header)
		}
		newSuccessHandler("vector", singleSeriesResultListJSON, "")(w, r)
	}))
	t.Cleanup(other.Close)
	first := httptest.NewServer(http.RedirectHandler(strings.Replace(other.URL, "127.0.0.1", host, 1)+"/api/v1/query", http.StatusTemporaryRedirect))
	t.Cleanup(first.Close)
	return first.URL
}

func TestARedirectTakesNoCredentialToAnotherServer(t *testing.T) {
	for name, client := range clientsWithCredentials {
		for _, host := range []string{"localhost", "127.0.0.1"} {
			t.Run(fmt.Sprint(name, " to ", host), func(t *testing.T) {
				s := newSampler(t, prometheus.Config{URL: startRedirectToOtherServer(t, host), HTTPClientConfig: client})
				assertFailure(t, queryAtEnd(t, s, "b"), rules.QueryServerUnreachable, "307")
			})
		}
	}
}

func TestARedirectThatLeaksNothingIsFollowed(t *testing.T) {
	mux := http.NewServeMux()
	mux.Handle("/old/", http.RedirectHandler("/api/v1/query", http.StatusTemporaryRedirect))
	mux.Handle("/api/", newSuccessHandler("vector", singleSeriesResultListJSON, ""))
	server := httptest.NewServer(mux)
	defer server.Close()
	for name, cfg := range map[string]prometheus.Config{
		"within the server":   {URL: server.URL + "/old", HTTPClientConfig: clientsWithCredentials["a header"]},
		"without credentials": {URL: startRedirectToOtherServer(t, "localhost"), HTTPClientConfig: config.DefaultHTTPClientConfig},
	} {
		if got := queryAtEnd(t, newSampler(t, cfg), "b"); len(got.Samples) != 1 {
			t.Errorf("%s: %v", name, got)
		}
	}
}
