package events

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// parseJSONObject checks the data and returns the fields of its JSON object. The path
// precedes their names in errors: "" or "data.".
func parseJSONObject(data []byte, path string) (map[string]json.RawMessage, error) {
	if err := validatePortableJSON(data, path); err != nil {
		return nil, err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(data, &fields); err != nil {
		return nil, newInvalidEventError("", "", "not a JSON object: %v", err)
	}
	return fields, nil
}

// validatePortableJSON refuses what encoding/json accepts, but other readers may not or may read
// differently: duplicate keys, numbers beyond a float64 and deep nesting.
// It needs a few times as much memory as the data.
func validatePortableJSON(data []byte, path string) error {
	if len(data) > MaxMessageBytes {
		return newInvalidEventError("", "replace long texts by links", "larger than %s", quantity.Format(MaxMessageBytes, quantity.UnitBytes))
	}
	v := portableJSONValidator{Decoder: json.NewDecoder(bytes.NewReader(data))}
	v.UseNumber()
	if first := bytes.TrimLeft(data, " \t\r\n"); len(first) == 0 || first[0] != '{' {
		return newInvalidEventError("", `send one, such as {"id": "checkout-4711", "version": "2.4.0"}`, "not a JSON object")
	}
	if err := v.validateValue(path, "", 0); err != nil {
		return err
	}
	if _, err := v.Token(); !errors.Is(err, io.EOF) {
		return newInvalidEventError("", "send one event per message", "has more data after its JSON object, at byte %d", v.InputOffset())
	}
	return nil
}

// decodeText marks invalid bytes, so that they only cost the field that they are in.
func decodeText(data []byte) []byte {
	if len(data) > MaxMessageBytes {
		return data
	}
	if data = userfile.Decode(data); utf8.Valid(data) {
		return data
	}
	return bytes.ToValidUTF8(data, []byte(string(utf8.RuneError)))
}

// maxJSONValues bounds the work for a message, because each value is decoded again for expressions.
const maxJSONValues = 100_000

type portableJSONValidator struct {
	*json.Decoder
	valueCount int
}

// validateValue checks the value called name below the path. It is inside depth others.
func (v *portableJSONValidator) validateValue(path, name string, depth int) error {
	if v.valueCount++; v.valueCount > maxJSONValues {
		return newInvalidEventError("", "leave out long lists", "has more than %s values", quantity.FormatNumber(maxJSONValues))
	}
	token, err := v.Token()
	if err != nil {
		return v.newSyntaxError(err)
	}
	switch token := token.(type) {
	case json.Number:
		if _, err := token.Float64(); err != nil {
			return newInvalidEventError(path+name, "write it as a string", "the number %s is too large", quoteValue(token.String()))
		}
	case json.Delim:
		if depth == MaxNestingDepth {
			return newInvalidEventError(path+name, "", "nested deeper than %d levels", MaxNestingDepth)
		}
		if name != "" {
			path += name + "."
		}
		if token == '[' {
			return v.validateArray(path, depth+1)
		}
		return v.validateObject(path, depth+1)
	}
	return nil
}

func (v *portableJSONValidator) validateObject(path string, depth int) error {
	seen := map[string]struct{}{}
	for v.More() {
		token, err := v.Token()
		if err != nil {
			return v.newSyntaxError(err)
		}
		key, ok := token.(string)
		if !ok {
			return v.newSyntaxError(errors.New("a key must be a string"))
		}
		if _, twice := seen[key]; twice {
			return newInvalidEventError(path+key, "remove one of them", "given twice")
		}
		seen[key] = struct{}{}
		if err := v.validateValue(path, sanitizeAndTruncateText(key, 120), depth); err != nil {
			return err
		}
	}
	return v.readClosingToken()
}

func (v *portableJSONValidator) validateArray(path string, depth int) error {
	for i := 0; v.More(); i++ {
		if err := v.validateValue(path, fmt.Sprint(i), depth); err != nil {
			return err
		}
	}
	return v.readClosingToken()
}

func (v *portableJSONValidator) readClosingToken() error {
	if _, err := v.Token(); err != nil {
		return v.newSyntaxError(err)
	}
	return nil
}

func (v *portableJSONValidator) newSyntaxError(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return newInvalidEventError("", "", "the JSON is incomplete, it ends after %d bytes", v.InputOffset())
	}
	return newInvalidEventError("", "", "invalid JSON at byte %d: %v", v.InputOffset(), err)
}
