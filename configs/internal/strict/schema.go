package strict

import (
	"encoding"
	"encoding/json"
	"maps"
	"reflect"
	"strings"

	"github.com/BurntSushi/toml"
	"github.com/prometheus/common/model"
)

// JSONSchemaMap is a JSON Schema or a part of one.
type JSONSchemaMap = map[string]any

// GenerateSchema returns the JSON Schema of a table, given a pointer to a struct that holds the defaults.
func GenerateSchema(pointer any) JSONSchemaMap {
	properties := JSONSchemaMap{}
	for _, f := range listStructFields(reflect.ValueOf(pointer).Elem()) {
		properties[f.tomlKey] = f.jsonSchema()
		if f.formerKey != "" {
			former := f.jsonSchema()
			former["description"] = "The former name of " + f.tomlKey + "."
			properties[f.formerKey] = former
		}
	}
	return JSONSchemaMap{"type": "object", "properties": properties, "additionalProperties": false}
}

func (f structField) jsonSchema() JSONSchemaMap {
	if f.value.Type() == decodedElsewhereType {
		return JSONSchemaMap{"description": f.description}
	}
	schema := schemaOfType(f.value.Type())
	if f.description != "" {
		schema["description"] = f.description
	}
	if value, set := f.defaultValue(); set {
		schema["default"] = value
	}
	return schema
}

// defaultValue returns the default as a JSON value. Tables have none.
func (f structField) defaultValue() (any, bool) {
	if f.value.IsZero() || f.value.Kind() == reflect.Struct && !f.value.CanInterface() {
		return nil, false
	}
	if _, is := f.value.Interface().(encoding.TextMarshaler); !is && f.value.Kind() == reflect.Struct {
		return nil, false
	}
	text, err := json.Marshal(f.value.Interface())
	if err != nil || string(text) == `""` || string(text) == "null" {
		return nil, false
	}
	var value any
	if err := json.Unmarshal(text, &value); err != nil {
		return nil, false
	}
	return value, true
}

const durationPattern = `^((([0-9]+)y)?(([0-9]+)w)?(([0-9]+)d)?(([0-9]+)h)?(([0-9]+)m)?(([0-9]+)s)?(([0-9]+)ms)?|0)$`

// mixedEnum is a type with a few values, not all of them strings.
type mixedEnum interface{ TOMLValues() []any }

func schemaOfType(t reflect.Type) JSONSchemaMap {
	if enum, is := reflect.Zero(t).Interface().(mixedEnum); is {
		return JSONSchemaMap{"enum": enum.TOMLValues()}
	}
	switch {
	case t == reflect.TypeFor[model.Duration]():
		return JSONSchemaMap{"type": "string", "pattern": durationPattern}
	case len(allowedEnumValues(t)) > 0:
		return JSONSchemaMap{"type": "string", "enum": allowedEnumValues(t)}
	case reflect.PointerTo(t).Implements(reflect.TypeFor[toml.Unmarshaler]()):
		return JSONSchemaMap{"type": []string{"string", "number"}}
	case reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		return JSONSchemaMap{"type": "string"}
	}
	switch t.Kind() { //nolint:exhaustive // options have no other kinds
	case reflect.Pointer:
		return schemaOfType(t.Elem())
	case reflect.String:
		return JSONSchemaMap{"type": "string"}
	case reflect.Bool:
		return JSONSchemaMap{"type": "boolean"}
	case reflect.Float64, reflect.Float32:
		return JSONSchemaMap{"type": "number"}
	case reflect.Slice:
		return JSONSchemaMap{"type": "array", "items": schemaOfType(t.Elem())}
	case reflect.Map:
		return JSONSchemaMap{"type": "object", "additionalProperties": schemaOfType(t.Elem())}
	case reflect.Struct:
		return GenerateSchema(reflect.New(t).Interface())
	case reflect.Interface:
		return JSONSchemaMap{}
	}
	return JSONSchemaMap{"type": "integer"}
}

// MergeSchemas returns the schema of a table that has the properties of both schemas.
func MergeSchemas(a, b JSONSchemaMap) JSONSchemaMap {
	merged, properties := maps.Clone(a), JSONSchemaMap{}
	for _, schema := range []JSONSchemaMap{a, b} {
		if own, is := schema["properties"].(JSONSchemaMap); is {
			maps.Copy(properties, own)
		}
	}
	merged["properties"] = properties
	return merged
}

// KeyDoc documents a key of a table.
type KeyDoc struct {
	Name, Type, Default, Description string
	NestedKeys                       []KeyDoc // if the value is a table or a list of tables
}

// StructKeyDocs documents the keys of a struct, which holds the defaults.
func StructKeyDocs(pointer any) []KeyDoc {
	return structKeyDocs(reflect.ValueOf(pointer).Elem())
}

func structKeyDocs(table reflect.Value) (keys []KeyDoc) {
	for _, f := range listStructFields(table) {
		key := KeyDoc{Name: f.tomlKey, Description: f.description}
		switch t := f.value.Type(); {
		case t == decodedElsewhereType:
			continue
		case len(allowedEnumValues(t)) > 0:
			key.Type = strings.ReplaceAll(QuoteAndJoinWords(allowedEnumValues(t)), " or", ",")
		default:
			key.Type, key.NestedKeys = documentedTypeName(t), nestedKeyDocs(f.value)
		}
		if value, set := f.defaultValue(); set {
			if text, err := json.Marshal(value); err == nil {
				key.Default = string(text)
			}
		}
		keys = append(keys, key)
	}
	return keys
}

// nestedKeyDocs documents the keys of a struct, or of the structs in a map, list or pointer.
func nestedKeyDocs(v reflect.Value) []KeyDoc {
	t := v.Type()
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Map || t.Kind() == reflect.Slice {
		t = t.Elem()
		v = reflect.New(t).Elem()
	}
	isText := reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
	if t.Kind() != reflect.Struct || isText || reflect.PointerTo(t).Implements(reflect.TypeFor[toml.Unmarshaler]()) {
		return nil
	}
	return structKeyDocs(v)
}
