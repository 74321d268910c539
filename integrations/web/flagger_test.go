package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestFlaggersChecksumIsTheRevisionOfAVerdict(t *testing.T) {
	const hook = `{"name": "cart", "namespace": "web", "phase": "Progressing", "checksum": "5f6"}`
	for _, c := range []struct{ query, body, want string }{
		{"", hook, "flagger/web/cart/5f6"},
		{"revision=", hook, ""},
		{"", "another tool's body", ""},
		{"", strings.Repeat(" ", maxHookBodyBytes) + hook, "refused"},
		{"", strings.Replace(hook, "5f6", strings.Repeat("5", maxRevisionBytes), 1), "refused"},
	} {
		got, err := readRevision(httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/?"+c.query, strings.NewReader(c.body)))
		if err != nil {
			got = "refused"
		}
		if got != c.want {
			t.Errorf("%q with %.80q: got %q, want %q", c.query, c.body, got, c.want)
		}
	}
}
