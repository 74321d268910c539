package printable

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

func TestUnsafeCharactersAreReplacedOrEscaped(t *testing.T) {
	const safe = "é שלום \u200d\u00a0 <&> \\u001b \\n\""
	for _, r := range "\x00\b\r\x1b\x7f\u0085\u009b\u061c\u200e\u200f\u202a\u202e\u2066\u2069\u2028\u2029" {
		text := safe + string(r)
		encoded, _ := json.Marshal(text)
		var cleaned, kept string
		var written bytes.Buffer
		_, _ = Writer{&written}.Write(encoded)
		if json.Unmarshal(written.Bytes(), &kept) != nil || kept != text || strings.ContainsRune(written.String(), r) {
			t.Errorf("%U is written as %q", r, written.String())
		}
		_ = json.Unmarshal(JSON(encoded), &cleaned)
		for _, got := range []string{Line(text), Text(text), cleaned} {
			if !strings.HasPrefix(got, safe) || strings.ContainsRune(got, r) {
				t.Errorf("%U: %q", r, got)
			}
		}
	}
}
