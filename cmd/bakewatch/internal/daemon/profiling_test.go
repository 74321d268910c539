package daemon

import (
	"net/http"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/freeport"
)

func TestProfilesHaveTheirOwnAddressUntilTheDaemonStops(t *testing.T) {
	t.Parallel()
	own, err := freeport.Reserve(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	servesProfiles := func(address string) bool {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/debug/pprof/heap", nil)
		request.Close = true
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return false
		}
		response.Body.Close()
		return response.StatusCode == http.StatusOK
	}
	cfg := newMinimalTestConfig(t, "127.0.0.1:0")
	if got := cfg.DaemonConfigAtStart.HTTP.ProfilingAddress; got != "" {
		t.Errorf("by default, profiles are at %s", got)
	}
	cfg.DaemonConfigAtStart.HTTP.ProfilingAddress = own.String()
	d, stop := startTestDaemon(t, cfg)
	if !servesProfiles(own.String()) {
		t.Error("their address has no profiles")
	}
	if servesProfiles(d.HTTPAddress()) {
		t.Error("the dashboard's address has profiles")
	}
	stop()
	if servesProfiles(own.String()) {
		t.Error("profiles outlast the daemon")
	}
}
