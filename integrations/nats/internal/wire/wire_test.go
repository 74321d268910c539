package wire

import (
	"errors"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
)

func TestIsConflict(t *testing.T) {
	for code, want := range map[jetstream.ErrorCode]bool{10071: true, 10164: true, 10077: false} {
		err := fmt.Errorf("publish: %w", &jetstream.APIError{Code: 400, ErrorCode: code})
		if got := IsConflict(err); got != want {
			t.Errorf("code %d: got %t, want %t", code, got, want)
		}
	}
	if IsConflict(errors.New("timeout")) {
		t.Error("got true for a timeout")
	}
}

func TestDecodeKeyRejectsInvalidToken(t *testing.T) {
	for _, token := range []string{"a=", "a=1", "=zz"} {
		if key, err := DecodeToken(token); err == nil {
			t.Errorf("decoding %q returned %q, want an error", token, key)
		}
	}
}

func FuzzEncodeKeyAsToken(f *testing.F) {
	for _, seed := range []string{"", "a", "A", "a.b", "a b", "a.b/c>*", "=", "==", "=2e", "Ünï\x00\xff", "a-b_c"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, key string) {
		token, err := EncodeToken(key)
		if err != nil {
			return
		}
		if decoded, err := DecodeToken(token); err != nil || decoded != key || token == "" {
			t.Errorf("key %q became token %q and key %q, %v", key, token, decoded, err)
		}
	})
}
