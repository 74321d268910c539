package daemon

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/web"
)

func TestProfilesAreOnlyForLocalNames(t *testing.T) {
	private := web.ServerConfig{IsPublic: func(bool) bool { return false }}
	s, err := startProfilingServer(t.Context(), "127.0.0.1:0", private)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for host, isServed := range map[string]bool{s.Address: true, "localhost:6060": true, "[::1]:6060": true, "rebound.example.com:6060": false} {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.Address+"/debug/pprof/heap?debug=1", nil)
		request.Host = host
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if strings.HasPrefix(string(body), "heap profile") != isServed {
			t.Errorf("%s gets %.60s", host, body)
		}
	}
	if _, err := startProfilingServer(t.Context(), s.Address, private); err == nil || !strings.Contains(err.Error(), "pprof_listen") {
		t.Errorf("with a port that is in use: %v", err)
	}
}
