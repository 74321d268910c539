package web

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"
)

func TestWrongPasswordsLimitOnlyTheirClientAndUser(t *testing.T) {
	hash, _ := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	users := map[string]string{"ana": string(hash), "ben": string(hash), "cleo": string(hash)}
	synctest.Test(t, func(t *testing.T) {
		limiter, proxies := newPasswordLimiter(), []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
		expect := func(want int, forwardedFor, user, password string) {
			t.Helper()
			r := httptest.NewRequest("GET", "/", nil) // from 192.0.2.1
			r.Header.Set("X-Forwarded-For", forwardedFor)
			r.SetBasicAuth(user, password)
			from := &sender{limiter: &secretLimiter{}, client: clientNetwork(r, proxies)}
			got := http.StatusOK
			if err := limiter.check(r.WithContext(context.WithValue(r.Context(), senderKey{}, from)), users); err != nil {
				got = newProblem(err).Status
			}
			if got != want {
				t.Errorf("%s from %s: got %d, want %d", user, forwardedFor, got, want)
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
