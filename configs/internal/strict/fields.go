package strict

import (
	"encoding"
	"reflect"
	"strings"
	"time"

	"github.com/BurntSushi/toml"
	"github.com/prometheus/common/model"
)

// DecodedElsewhere is the type of a field whose key is valid, but which Table.Decode leaves to other code.
type DecodedElsewhere struct{}

var decodedElsewhereType = reflect.TypeFor[DecodedElsewhere]()

type structField struct {
	tomlKey, description string
	formerKey            string // still works, by RenameKey
	value                reflect.Value
}

// listStructFields lists the fields that have a `toml` tag, including those of embedded structs. A tag `renamed` has the key
// that files use today.
func listStructFields(v reflect.Value) []structField {
	var fields []structField
	for i := range v.NumField() {
		f := v.Type().Field(i)
		key, _, _ := strings.Cut(f.Tag.Get("toml"), ",")
		switch {
		case f.Anonymous && key == "" && f.Type.Kind() == reflect.Struct:
			fields = append(fields, listStructFields(v.Field(i))...)
		case key != "" && key != "-" && f.IsExported():
			field := structField{tomlKey: key, description: f.Tag.Get("doc"), value: v.Field(i)}
			if current := f.Tag.Get("renamed"); current != "" {
				field.tomlKey, field.formerKey = current, key
			}
			fields = append(fields, field)
		}
	}
	return fields
}

// allowedEnumValues lists the values of an enum type, or nil for other types.
func allowedEnumValues(t reflect.Type) []string {
	if words, few := reflect.New(t).Elem().Interface().(interface{ ValidValues() []string }); few {
		return words.ValidValues()
	}
	return nil
}

// documentedTypeName names the type of a key's value for the reference page.
func documentedTypeName(t reflect.Type) string {
	switch {
	case t == reflect.TypeFor[model.Duration]():
		return "duration"
	case t.Implements(reflect.TypeFor[mixedEnum]()):
		return "string or bool"
	case reflect.PointerTo(t).Implements(reflect.TypeFor[toml.Unmarshaler]()):
		return "number"
	case reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		return "string"
	}
	switch t.Kind() { //nolint:exhaustive // options have no other kinds
	case reflect.Pointer:
		return documentedTypeName(t.Elem())
	case reflect.String:
		return "string"
	case reflect.Bool:
		return "bool"
	case reflect.Slice:
		return "list"
	case reflect.Map, reflect.Struct:
		return "table"
	case reflect.Float64, reflect.Float32:
		return "number"
	}
	return "integer"
}

// describeExpectedType completes the sentence "bake must be …".
func describeExpectedType(t reflect.Type) string {
	if words := allowedEnumValues(t); len(words) > 0 {
		return QuoteAndJoinWords(words)
	}
	switch name := documentedTypeName(t); name {
	case "duration":
		return `a duration such as "30s" or "5m"`
	case "bool":
		return "true or false"
	case "integer":
		return "an integer"
	default:
		return "a " + name
	}
}

// describeActualType completes the sentence "bake must be a duration, not …".
func describeActualType(value any) string {
	if _, is := value.(time.Time); is {
		return "a date or time"
	}
	return describeExpectedType(reflect.TypeOf(value))
}

// ShortenText truncates a value from the file, so that messages stay readable.
func ShortenText(text string) string {
	const longest = 60
	if runes := []rune(text); len(runes) > longest {
		return string(runes[:longest]) + "…"
	}
	return text
}
