package packed

import "time"

// Codec encodes or decodes the fields that it is given, so one list of fields serves both ways. An encoder only reads them.
type Codec struct {
	bytes     []byte
	isDecoder bool
}

// NewEncoder appends to the buffer.
func NewEncoder(buffer []byte) Codec { return Codec{bytes: buffer} }

// NewDecoder must get the fields that the encoder got, in the same order and with zero values.
func NewDecoder(bytes []byte) Codec { return Codec{bytes: bytes, isDecoder: true} }

// Bytes returns what an encoder has written.
func (c *Codec) Bytes() []byte { return c.bytes }

// Number encodes or decodes numbers. It rounds whole ones beyond 2⁵³.
func Number[T ~float64 | ~int64 | ~int | ~uint8](c *Codec, fields ...*T) {
	for _, field := range fields {
		if c.isDecoder {
			number, rest := Cut(c.bytes)
			*field, c.bytes = T(number), rest
		} else {
			c.bytes = Append(c.bytes, float64(*field))
		}
	}
}

// Bool encodes or decodes truth values.
func Bool(c *Codec, fields ...*bool) {
	for _, field := range fields {
		number := 0
		if *field {
			number = 1
		}
		if Number(c, &number); c.isDecoder {
			*field = number == 1
		}
	}
}

// Text encodes or decodes strings.
func Text(c *Codec, fields ...*string) {
	for _, field := range fields {
		length := len(*field)
		if Number(c, &length); c.isDecoder {
			*field, c.bytes = string(c.bytes[:length]), c.bytes[length:]
		} else {
			c.bytes = append(c.bytes, *field...)
		}
	}
}

// Time encodes or decodes a time, as milliseconds in UTC.
func Time(c *Codec, field *time.Time) {
	milliseconds := field.UnixMilli()
	if Number(c, &milliseconds); c.isDecoder {
		*field = time.UnixMilli(milliseconds).UTC()
	}
}

// IsSet encodes or decodes whether a pointer is set. If it is, the caller goes on with what it points to.
func IsSet[T any](c *Codec, field **T) bool {
	isSet := *field != nil
	if Bool(c, &isSet); c.isDecoder && isSet {
		*field = new(T)
	}
	return isSet
}

// Length encodes or decodes the length of a slice. The caller goes on with its elements.
func Length[T any](c *Codec, field *[]T) int {
	length := len(*field)
	if Number(c, &length); c.isDecoder && length > 0 {
		*field = make([]T, length)
	}
	return length
}
