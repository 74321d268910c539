package memstore

import (
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestOnlySelectorsWithLineFiltersAreAnswered(t *testing.T) {
	var s Store
	for i, text := range []string{"an old error", "a new error", "ready"} {
		s.Add(map[string]string{"app": "shop"}, time.Unix(0, int64(i)), text)
	}
	for query, want := range map[string]string{
		`{app="shop"} |= "error"`: `"result":[{"stream":{"app":"shop"},"values":[["1","a new error"]]}]`,
		`{app="pay"}`:             `"result":[]`,
		`{app="shop"} | json`:     "unsupported query",
		`{app="shop"} |~ "("`:     "missing closing )",
	} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequest("GET", Path+"?direction=backward&start=0&end=9&limit=1&query="+url.QueryEscape(query), nil))
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: got %s", query, w.Body)
		}
	}
}
