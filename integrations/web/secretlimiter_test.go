package web

import (
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestAFloodOfWrongTokensDelaysOnlyShortTokensOfItsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limiter, started := newSecretLimiter(ServerConfig{}), time.Now()
		shared, other := netip.MustParsePrefix("192.0.2.1/32"), netip.MustParsePrefix("192.0.2.2/32")
		var flood sync.WaitGroup
		for range 500 {
			flood.Go(func() { limiter.admit(shared, 0) })
		}
		synctest.Wait()
		if !limiter.admit(shared, minLongSecretBytes) || !limiter.admit(other, 4) || time.Since(started) > 0 {
			t.Error("a long token or another address was held up")
		}
		if limiter.admit(shared, 4) {
			t.Error("a flood can find a short token")
		}
		flood.Wait()
		if limiter.admit(shared, 0) || !limiter.admit(shared, 4) {
			t.Error("after the flood, want a wrong token throttled and a short one accepted")
		}
	})
}

func TestSecretLimiterRemembersALimitedNumberOfClients(t *testing.T) {
	limiter, address := newSecretLimiter(ServerConfig{}), netip.MustParseAddr("10.0.0.0")
	for range 2 * maxRememberedClients {
		address = address.Next()
		limiter.admit(netip.PrefixFrom(address, 32), 0)
	}
	if n := limiter.clients.Len(); n != maxRememberedClients {
		t.Errorf("remembers %d clients", n)
	}
}
