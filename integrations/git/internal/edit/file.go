// Package edit finds versions in files, and replaces them without touching any other byte. It does no IO.
//
// A file of any format is read as a flat list of values, each with its key and its position.
package edit

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// File is a parsed file.
type File struct {
	Path   string
	Values []*Value
	text   string
}

// Object is what a value describes: a Kubernetes object, a Compose service, or nothing with a name.
// For the target of a patch, Name is a regular expression, and there may be a Selector.
type Object struct{ Kind, Namespace, Name, Selector string }

// Value is a scalar. An anchored one appears once for each alias.
type Value struct {
	Object
	File *File
	Key  string // such as spec.containers.0.image
	// Slot is the key by which tools merge, such as spec.containers.shop.image. It starts anew in an inline patch.
	Slot     string
	Text     string
	siblings map[string]*Value
	offset   int  // of Text in the file, unless it is written with escapes
	isTyped  bool // without quotes, in a format where 1.10 is then a number
}

// Line counts from 1.
func (v *Value) Line() int { return 1 + strings.Count(v.File.text[:v.offset], "\n") }

func (v *Value) String() string { return fmt.Sprintf("%s:%d", v.File.Path, v.Line()) }

// Sibling returns the first of these keys that has a value in the same mapping.
func (v *Value) Sibling(keys ...string) Span {
	for _, key := range keys {
		if s := v.siblings[key]; s != nil && s.Text != "" {
			return s.Whole()
		}
	}
	return Span{}
}

// Span is a part of a value's text. The zero Span is absent.
type Span struct {
	Value *Value
	Text  string
	start int
}

// Whole returns all of the value.
func (v *Value) Whole() Span { return Span{Value: v, Text: v.Text} }

func (s Span) slice(start, end int) Span {
	if start >= end {
		return Span{}
	}
	return Span{s.Value, s.Text[start:end], s.start + start}
}

// IsYAML reports whether the file is read as YAML, as JSON is too.
func IsYAML(name string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name)) || path.Base(name) == "Kustomization"
}

// Parse reads YAML, JSON or TOML, by the file's name. Any other file has KEY=VALUE lines, or only a version.
func Parse(name string, data []byte) (f *File, err error) {
	f = &File{Path: name, text: string(data)}
	start := len(f.text) - len(strings.TrimPrefix(f.text, "\ufeff"))
	r := reader{file: f}
	switch {
	case !utf8.Valid(data) || slices.Contains(data, 0):
		err = errors.New("save it as UTF-8")
	case IsYAML(name):
		err = r.readYAML(start, len(data), Value{})
	case path.Ext(name) == ".toml":
		err = r.readTOML(start)
	default:
		r.readLines(start)
	}
	if err = cmp.Or(r.err, err); err != nil {
		return nil, fmt.Errorf("can't read %s: %w", name, err)
	}
	return f, nil
}

var (
	safeVersion = regexp.MustCompile(`^\w([\w.+:@/~-]{0,254}\w)?$`) // needs no escape in any format
	exactNumber = regexp.MustCompile(`^(0|[1-9]\d{0,14})(\.\d{0,5}[1-9])?$`)
	anchorHome  = regexp.MustCompile(`(?i)^(x-|[._]|(app|image)?(version|tag)$)`) // keys that only hold an anchor
)

// Set returns the file with new texts for its spans. It reads the result, and fails if any other value has changed.
func (f *File) Set(texts map[Span]string) ([]byte, error) {
	wanted, byOffset := map[*Value]string{}, map[int]*Value{}
	for _, s := range slices.SortedFunc(maps.Keys(texts), func(a, b Span) int { return b.start - a.start }) {
		if !safeVersion.MatchString(texts[s]) {
			return nil, fmt.Errorf("can't write the version %.80q: use at most 256 letters, digits and . _ + - : @ / ~", texts[s])
		}
		text := cmp.Or(wanted[s.Value], s.Value.Text)
		wanted[s.Value], byOffset[s.Value.offset] = text[:s.start]+texts[s]+text[s.start+len(s.Text):], s.Value
	}
	text := f.text
	for _, offset := range slices.Backward(slices.Sorted(maps.Keys(byOffset))) {
		v := byOffset[offset]
		rest, ok := v.rewrite(text[offset:], wanted[v])
		if !ok {
			return nil, fmt.Errorf("%s: write the value on one line, without escapes", v)
		}
		text = text[:offset] + rest
	}
	after, err := Parse(f.Path, []byte(text))
	if err != nil || len(after.Values) != len(f.Values) {
		return nil, fmt.Errorf("%s: setting the version would break the file: put its value in quotes", f.Path)
	}
	for i, v := range f.Values {
		want := cmp.Or(wanted[v], v.Text)
		if anchorHome.MatchString(v.Key) {
			want = cmp.Or(wanted[v], wanted[byOffset[v.offset]], want)
		}
		if got := after.Values[i]; got.Key != v.Key || got.Text != want {
			return nil, fmt.Errorf("%s: setting the version would also change %q: give it a value of its own, without an anchor", v, v.Key)
		}
	}
	return []byte(text), nil
}

// rewrite replaces the value at the start of source. The lines of a block keep their indentation.
func (v *Value) rewrite(source, text string) (string, bool) {
	if rest, ok := strings.CutPrefix(source, v.Text); ok {
		return v.quote(text) + rest, true
	}
	var done strings.Builder
	newLines := strings.Split(text, "\n")
	oldLines := strings.Split(v.Text, "\n")
	for i, line := range oldLines {
		indentation, rest, ok := strings.Cut(source, line)
		if !ok || strings.TrimSpace(indentation) != "" || len(newLines) != len(oldLines) {
			return "", false
		}
		done.WriteString(indentation + newLines[i])
		source = rest
	}
	return done.String() + source, true
}

// quote adds quotes where the text would be read as something else. A build number stays a number.
func (v *Value) quote(text string) string {
	if !v.isTyped || text == v.Text || exactNumber.MatchString(v.Text) && exactNumber.MatchString(text) {
		return text
	}
	if plain, _ := yaml.Marshal(text); string(plain) == text+"\n" && IsYAML(v.File.Path) && path.Ext(v.File.Path) != ".json" {
		return text
	}
	return `"` + text + `"`
}
