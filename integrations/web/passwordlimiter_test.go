package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"
)

func TestWrongPasswordsLimitOnlyTheirClientAndUser(t *testing.T) {
	file := filepath.Join(t.TempDir(), "web.yml")
	hash, _ := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	if err := os.WriteFile(file, fmt.Appendf(nil, "basic_auth_users: {ana: %[1]q, ben: %[1]q, cleo: %[1]q}", hash), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		cfg := ServerConfig{WebConfigFile: file, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}
		limiter := newPasswordLimiter(cfg, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		expect := func(want int, forwardedFor, user, password string) {
			t.Helper()
			w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil) // from 192.0.2.1
			r.Header.Set("X-Forwarded-For", forwardedFor)
			r.SetBasicAuth(user, password)
			if limiter.ServeHTTP(w, r); w.Code != want {
				t.Errorf("%s from %s: got %d, want %d", user, forwardedFor, w.Code, want)
			}
		}
		const attacker = "2001:db8::1"
		expect(200, attacker, "cleo", "secret")
		for _, user := range []string{"unknown", "cleo", "ana"} {
			for i := range maxWrongPasswords {
				expect(401, attacker, user, fmt.Sprint(i))
				expect(401, attacker, "ben", "outdated")
			}
			expect(429, attacker, user, "one more")
		}
		expect(429, "2001:db8::2", "ana", "secret")
		expect(429, "203.0.113.9, "+attacker, "ana", "secret")
		expect(200, "203.0.113.9", "ana", "secret")
		expect(200, attacker, "ben", "secret")
		expect(200, attacker, "cleo", "secret")
		<-time.After(wrongPasswordInterval)
		expect(200, attacker, "ana", "secret")
	})
}
