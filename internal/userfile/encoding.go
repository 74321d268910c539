package userfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

const (
	byteOrderMark = "\ufeff"
	sniffedBytes  = 512
)

// Decode converts UTF-16 and UTF-32 to UTF-8, and removes a byte order mark. Other data stays as it is.
func Decode(data []byte) []byte {
	if _, found := detectEncoding(data); found != nil {
		data, _ = found.NewDecoder().Bytes(data) // it replaces what is invalid
	}
	return bytes.TrimLeft(data, byteOrderMark)
}

// NewDecoder is Decode for a stream.
func NewDecoder(from io.Reader) io.Reader {
	buffered := bufio.NewReader(from)
	start, err := buffered.Peek(sniffedBytes)
	var text io.Reader = buffered
	if err != nil && !errors.Is(err, io.EOF) {
		return failedReader{err}
	}
	if _, found := detectEncoding(start); found != nil {
		text = found.NewDecoder().Reader(buffered)
	} else if bytes.HasPrefix(start, []byte(byteOrderMark)) {
		_, _ = buffered.Discard(len(byteOrderMark)) // they are in the buffer
	}
	return text
}

type failedReader struct{ err error }

func (r failedReader) Read([]byte) (int, error) { return 0, r.err }

// detectEncoding returns no name for plain text, and no encoding for UTF-8.
func detectEncoding(data []byte) (name string, found encoding.Encoding) {
	start := string(data[:min(len(data), sniffedBytes)])
	zeros := func(first int) bool {
		return len(start) >= 6 && start[first]|start[first+2]|start[first+4] == 0 && start[1-first] != 0
	}
	switch {
	case strings.HasPrefix(start, byteOrderMark):
		return "UTF-8 with a BOM", nil
	case len(start) > 2 && !strings.Contains(start, "\x00"): // a key of random bytes may begin like UTF-16
	case strings.HasPrefix(start, "\xff\xfe\x00\x00"), strings.HasPrefix(start, "\x00\x00\xfe\xff"):
		return "UTF-32", utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)
	case strings.HasPrefix(start, "\xff\xfe"), zeros(1):
		return "UTF-16", unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	case strings.HasPrefix(start, "\xfe\xff"), zeros(0):
		return "UTF-16", unicode.UTF16(unicode.BigEndian, unicode.UseBOM)
	}
	return "", nil
}
