package userfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

func writeFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestEveryEncodingIsReadOrNamed(t *testing.T) {
	for _, e := range []encoding.Encoding{
		unicode.UTF8BOM, utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), utf32.UTF32(utf32.BigEndian, utf32.UseBOM),
		unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
		unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
	} {
		saved, _ := e.NewEncoder().String("tökén\r\n")
		path := writeFile(t, saved)
		if got, err := (Secrets{}).Fetch(t.Context(), path); got != "tökén" {
			t.Errorf("%v: %q, %v", e, got, err)
		}
		if err := CheckPlain(path, MaxSecret); !strings.Contains(fmt.Sprint(err), "is in UTF-") {
			t.Errorf("%v: %v", e, err)
		}
	}
}

func TestBinaryKeyStaysAsItIs(t *testing.T) {
	if key := []byte("\xff\xfe\x81\x12\xd8\x07"); !bytes.Equal(Decode(key), key) {
		t.Errorf("%q", Decode(key))
	}
}

func TestOneByteAboveTheLimitIsRefused(t *testing.T) {
	for size, fits := range map[int]bool{1024: true, 1025: false} {
		text := strings.Repeat("x", size)
		_, fileErr := ReadText(writeFile(t, text), 1024)
		_, streamErr := ReadAll("pipe", strings.NewReader(text), 1024)
		if (fileErr == nil) != fits || (streamErr == nil) != fits {
			t.Errorf("%d: %v, %v", size, fileErr, streamErr)
		}
	}
}

func TestTimeNeedsAZoneInAnySpelling(t *testing.T) {
	for text, valid := range map[string]bool{
		"2026-03-02T09:00:00+0000": true, "2026-03-02 10:00:00.000+01": true, "2026-03-02 04:00:00 -0500": true, "2026-03-02t09:00z": true,
		"Mon Mar  2 09:00:00 UTC 2026": true, "Mon Mar 2 10:00:00 2026 +0100": true, "Mon, 02 Mar 2026 09:00:00 GMT": true,
		"2026-03-02 09:00:00": false, "2026-03-02 09:00:00 CST": false, "02/03/2026 09:00": false,
	} {
		if at, ok := ParseTime(text); ok != valid || ok && at.Format(time.RFC3339) != "2026-03-02T09:00:00Z" {
			t.Errorf("%s: %v", text, at)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\xff\xfea\x00b\x00"))
	f.Add([]byte("\ufeff\x1b[1m\u202ea\r\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		text := Decode(data)
		if streamed, err := io.ReadAll(NewDecoder(bytes.NewReader(data))); err != nil || !bytes.Equal(bytes.TrimLeft(streamed, byteOrderMark), text) {
			t.Errorf("%q, but %q from a stream: %v", text, streamed, err)
		}
		if clean := CleanText(string(text)); strings.ContainsAny(clean, "\x00\x1b\r\u202e") || CleanText(clean) != clean {
			t.Errorf("%q", clean)
		}
	})
}
