package strict

import (
	"cmp"
	"encoding"
	"fmt"
	"maps"
	"math"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/BurntSushi/toml"
	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/rules"
)

// Decode writes the table's values to the structs that into points to. Keys that no struct
// has, and values of the wrong type, become problems. Fields that the table doesn't set keep
// their values, so fill in defaults first.
func (t Table) Decode(into ...any) {
	targets, known := fieldsByKey(into)
	for _, key := range t.Keys() {
		if t.file.hasMaxProblems() {
			return
		}
		if len(targets[key]) == 0 {
			t.addUnknownKeyError(key, known)
			continue
		}
		for _, f := range targets[key] {
			t.decodeKey(f, key)
		}
	}
}

// RejectKeysNotInStructs reports keys that none of the structs has. It doesn't check values.
func (t Table) RejectKeysNotInStructs(structs ...any) {
	targets, known := fieldsByKey(structs)
	for _, key := range t.Keys() {
		if len(targets[key]) == 0 && !t.file.hasMaxProblems() {
			t.addUnknownKeyError(key, known)
		}
	}
}

func fieldsByKey(structs []any) (targets map[string][]structField, known []string) {
	targets = map[string][]structField{}
	for _, s := range structs {
		for _, f := range listStructFields(reflect.ValueOf(s).Elem()) {
			targets[f.tomlKey] = append(targets[f.tomlKey], f)
			known = append(known, f.tomlKey)
		}
	}
	return targets, known
}

func (t Table) addUnknownKeyError(key string, known []string) {
	if IsSecretKey(key) {
		t.addInlineSecretError(key, known)
		return
	}
	hint := cmp.Or(secretSourceHint(key, known), t.unknownKeyHint(key, known))
	t.addErrorAtKeyName(key, fmt.Sprintf("unknown key %q", ShortenText(key)), hint)
}

// secretSourceHint names the keys of a secret that is kept elsewhere, such as token_file and token_env.
func secretSourceHint(key string, known []string) string {
	alternatives := slices.DeleteFunc([]string{key + "_file", key + "_env"}, func(alternative string) bool { return !slices.Contains(known, alternative) })
	if len(alternatives) == 0 {
		return ""
	}
	return "use " + rules.JoinOr(alternatives)
}

func (t Table) addInlineSecretError(key string, known []string) {
	hint := cmp.Or(secretSourceHint(key, known), "put it in a file or an environment variable")
	t.addErrorAtKeyName(key, key+": secrets must not be in this file", hint)
}

func (t Table) decodeKey(f structField, key string) {
	if f.value.Type() == decodedElsewhereType {
		return
	}
	if strings.HasSuffix(key, "_file") {
		if path, is := t.valuesByKey[key].(string); is && f.value.Kind() == reflect.String {
			f.value.SetString(t.file.ResolvePath(path))
			t.RecordRequiredFile(key, t.file.ResolvePath(path))
			return
		}
	}
	if name, is := t.valuesByKey[key].(string); is && strings.HasSuffix(key, "_env") {
		t.RecordRequiredEnvVariable(key, name)
	}
	w := valueDecoder{parentTable: t, isSecret: IsSecretKey(key)}
	w.decodeValue(f.value, t.valuesByKey[key], key)
}

// valueDecoder decodes one value and everything nested in it.
type valueDecoder struct {
	parentTable Table
	isSecret    bool // problems must not show the value
}

func (w valueDecoder) decodeValue(v reflect.Value, value any, path string) {
	if v.Kind() == reflect.Pointer {
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		w.decodeValue(v.Elem(), value, path)
		return
	}
	read := reflect.New(v.Type()) // a wrong value must not overwrite the default
	switch target := read.Interface().(type) {
	case toml.Unmarshaler:
		if err := target.UnmarshalTOML(value); err != nil {
			w.parentTable.AddError(path, fmt.Sprintf("%s: %s", formatListIndexesInKeyPath(path), err), "")
			return
		}
		v.Set(read.Elem())
	case encoding.TextUnmarshaler:
		if w.decodeWithTextUnmarshaler(target, value, path) {
			v.Set(read.Elem())
		}
	default:
		w.decodeByReflectKind(v, value, path)
	}
}

func (w valueDecoder) decodeWithTextUnmarshaler(target encoding.TextUnmarshaler, value any, path string) bool {
	text, is := value.(string)
	if !is {
		w.addWrongTypeError(reflect.TypeOf(target).Elem(), value, path)
		return false
	}
	err := target.UnmarshalText([]byte(text))
	if err == nil && text != "" {
		return true
	}
	t := reflect.TypeOf(target).Elem()
	if err == nil || w.isSecret || len(allowedEnumValues(t)) > 0 || t == reflect.TypeFor[model.Duration]() {
		w.addInvalidStringError(t, text, path)
		return false
	}
	w.parentTable.AddError(path, fmt.Sprintf("%s: %s", formatListIndexesInKeyPath(path), firstRunes(err.Error(), 200)), "")
	return false
}

// addInvalidStringError reports a string that the type doesn't accept.
func (w valueDecoder) addInvalidStringError(t reflect.Type, text, path string) {
	message := fmt.Sprintf("%s must be %s, not %q", formatListIndexesInKeyPath(path), describeExpectedType(t), ShortenText(text))
	if w.isSecret {
		message = fmt.Sprintf("%s must be %s", formatListIndexesInKeyPath(path), describeExpectedType(t))
	}
	hint := ""
	if t == reflect.TypeFor[model.Duration]() {
		hint = "use the units ms, s, m, h, d, w and y"
	} else if words := allowedEnumValues(t); len(words) > 0 && strings.ContainsFunc(text, unicode.IsLetter) { // all years are alike
		hint = similarWordHint(text, words)
	}
	w.parentTable.AddError(path, message, hint)
}

func (w valueDecoder) addWrongTypeError(t reflect.Type, value any, path string) {
	hint := ""
	switch {
	case t == reflect.TypeFor[model.Duration]() && isNumber(value):
		hint = fmt.Sprintf("write \"%vs\" for seconds", value)
	case t.Kind() == reflect.Slice && !w.isSecret:
		if text, is := value.(string); is {
			hint = fmt.Sprintf("write [%s]", formatCommandAsTOMLList(text))
		}
	}
	w.parentTable.AddError(path, fmt.Sprintf("%s must be %s, not %s", formatListIndexesInKeyPath(path), describeExpectedType(t), describeActualType(value)), hint)
}

// formatCommandAsTOMLList turns the command line ls -l into "ls", "-l", because a list was probably meant.
func formatCommandAsTOMLList(text string) string {
	quoted := make([]string, 0, 1)
	for _, word := range strings.Fields(ShortenText(text)) {
		quoted = append(quoted, fmt.Sprintf("%q", word))
	}
	return strings.Join(quoted, ", ")
}

func (w valueDecoder) decodeByReflectKind(v reflect.Value, value any, path string) {
	set := false
	switch v.Kind() { //nolint:exhaustive // options have no other kinds
	case reflect.String:
		set = w.decodeStringAndRejectSecrets(v, value, path)
	case reflect.Bool:
		if b, is := value.(bool); is {
			v.SetBool(b)
			set = true
		}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		if i, is := value.(int64); is && !v.OverflowInt(i) {
			v.SetInt(i)
			set = true
		}
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		if i, is := value.(int64); is && i >= 0 && !v.OverflowUint(uint64(i)) {
			v.SetUint(uint64(i))
			set = true
		}
	case reflect.Float64, reflect.Float32:
		set = setFiniteFloat(v, value)
	case reflect.Interface:
		v.Set(reflect.ValueOf(toJSONValue(value)))
		set = true
	case reflect.Slice:
		set = w.decodeList(v, value, path)
	case reflect.Map:
		set = w.decodeMap(v, value, path)
	case reflect.Struct:
		if tree, is := value.(map[string]any); is {
			w.newNestedTable(path, tree).Decode(v.Addr().Interface())
			set = true
		}
	}
	if !set {
		w.addWrongTypeError(v.Type(), value, path)
	}
}

func (w valueDecoder) decodeStringAndRejectSecrets(v reflect.Value, value any, path string) bool {
	text, is := value.(string)
	if !is {
		return false
	}
	if isURLWithPassword(text) {
		w.parentTable.AddError(path, formatListIndexesInKeyPath(path)+": the URL must not contain a password", "put it in a file or an environment variable")
		return true
	}
	if isURLWithSecretParameter(text) {
		w.parentTable.AddError(path, formatListIndexesInKeyPath(path)+": the URL must not contain a secret", "send the secret in a header, or put the whole URL in a file or an environment variable")
		return true
	}
	if words := allowedEnumValues(v.Type()); len(words) > 0 && !slices.Contains(words, text) {
		w.addInvalidStringError(v.Type(), text, path)
		return true
	}
	v.SetString(text)
	return true
}

func isURLWithPassword(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.User == nil || u.Host == "" {
		return false
	}
	_, set := u.User.Password()
	return set
}

// isURLWithSecretParameter reports whether the text is a URL with a parameter such as token=….
func isURLWithSecretParameter(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return false
	}
	for key, values := range u.Query() {
		if IsSecretKey(key) && strings.Join(values, "") != "" {
			return true
		}
	}
	return false
}

func setFiniteFloat(v reflect.Value, value any) bool {
	switch n := value.(type) {
	case int64:
		v.SetFloat(float64(n))
	case float64:
		if math.IsNaN(n) || math.IsInf(n, 0) {
			return false
		}
		v.SetFloat(n)
	default:
		return false
	}
	return true
}

func (w valueDecoder) decodeList(v reflect.Value, value any, path string) bool {
	items, is := toJSONValue(value).([]any)
	if !is {
		return false
	}
	list := reflect.MakeSlice(v.Type(), len(items), len(items))
	for i, item := range items {
		w.decodeValue(list.Index(i), item, fmt.Sprintf("%s.%d", path, i))
	}
	v.Set(list)
	return true
}

func (w valueDecoder) decodeMap(v reflect.Value, value any, path string) bool {
	tree, is := value.(map[string]any)
	if !is {
		return false
	}
	table := reflect.MakeMapWithSize(v.Type(), len(tree))
	for _, key := range slices.Sorted(maps.Keys(tree)) {
		if _, text := tree[key].(string); text && IsSecretKey(key) {
			w.newNestedTable(path, tree).addInlineSecretError(key, nil)
			continue
		}
		entry := reflect.New(v.Type().Elem()).Elem()
		w.decodeValue(entry, tree[key], path+"."+key)
		table.SetMapIndex(reflect.ValueOf(key).Convert(v.Type().Key()), entry)
	}
	v.Set(table)
	return true
}

// newNestedTable returns the table at the path. Its problems are reported under the outermost section.
func (w valueDecoder) newNestedTable(path string, tree map[string]any) Table {
	where := w.parentTable.sectionName
	if table, name, named := strings.Cut(path, "."); where == "" && named {
		where = fmt.Sprintf("%s %q", table, name)
	} else if where == "" {
		where = table
	}
	return Table{file: w.parentTable.file, valuesByKey: tree, positionTree: w.parentTable.positionOf(path), sectionName: where}
}

// formatListIndexesInKeyPath writes list indexes in brackets: "rules.0" becomes "rules[0]".
func formatListIndexesInKeyPath(path string) string {
	var b strings.Builder
	for i, part := range strings.Split(path, ".") {
		if _, err := strconv.Atoi(part); err == nil && i > 0 {
			part = "[" + part + "]"
		} else if i > 0 {
			part = "." + part
		}
		b.WriteString(part)
	}
	return b.String()
}

// toJSONValue converts a decoded TOML value to what encoding/json would decode.
func toJSONValue(value any) any {
	switch value := value.(type) {
	case []map[string]any:
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = item
		}
		return items
	case time.Time:
		return value.Format(time.RFC3339Nano)
	}
	return value
}

func isNumber(value any) bool {
	switch value.(type) {
	case int64, float64:
		return true
	}
	return false
}
