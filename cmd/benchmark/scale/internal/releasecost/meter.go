package releasecost

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/url"
	"sync"
)

// maxRequestBytes is the largest form that Prometheus reads.
const maxRequestBytes = 10 << 20

// Meter is a proxy that counts queries. It asks for no compression, so all clients cost Prometheus the same for an answer.
type Meter struct {
	PrometheusURL string

	mu    sync.Mutex
	tally tally
}

type tally struct{ queries, failed, longestBytes int }

func (t *tally) add(other tally) {
	t.queries += other.queries
	t.failed += other.failed
	t.longestBytes = max(t.longestBytes, other.longestBytes)
}

// take returns what has ended since the last call.
func (m *Meter) take() tally {
	m.mu.Lock()
	defer m.mu.Unlock()
	taken := m.tally
	m.tally = tally{}
	return taken
}

// ServeHTTP counts a query as failed if it is refused, cut off or given up.
func (m *Meter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequestBytes))
	form, _ := url.ParseQuery(r.URL.RawQuery + "&" + string(body)) // Prometheus refuses a broken one
	one := tally{queries: 1, longestBytes: len(form.Get("query"))}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		one.failed = 1
	} else if !m.forward(w, r, body) {
		one.failed = 1
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.tally.add(one)
}

func (m *Meter) forward(w http.ResponseWriter, r *http.Request, body []byte) (isAnswered bool) {
	response, err := ask(r.Context(), r.Method, m.PrometheusURL+r.URL.RequestURI(), body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return false
	}
	defer response.Body.Close()
	w.Header().Set("Content-Type", response.Header.Get("Content-Type"))
	w.WriteHeader(response.StatusCode)
	_, err = io.Copy(w, response.Body)
	return err == nil && response.StatusCode == http.StatusOK
}

func ask(ctx context.Context, method, address string, form []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(form))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Accept-Encoding", "identity")
	return http.DefaultClient.Do(request)
}
