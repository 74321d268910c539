package strict

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// Table is a table of a TOML file. It adds problems to its file.
type Table struct {
	file               *TOMLFile
	valuesByKey        map[string]any
	positionTree       *sourcePositionTree
	sectionName        string
	defaultOrigins     map[string]string // where the values of keys that the file doesn't set come from
	missingKeyHints    map[string]string
	ignoresMissingKeys bool
}

// WithSectionName returns the table with a name for its problems, such as `rule "5xx"`.
func (t Table) WithSectionName(where string) Table { t.sectionName = where; return t }

// WithDefaults returns the table with values for keys that it doesn't set. Problems with these
// values name their origin.
func (t Table) WithDefaults(values map[string]any, from string) Table {
	lent, tree := maps.Clone(t.defaultOrigins), maps.Clone(t.valuesByKey)
	for key, value := range values {
		if _, set := tree[key]; set {
			continue
		}
		if lent == nil {
			lent = map[string]string{}
		}
		if tree == nil {
			tree = map[string]any{}
		}
		tree[key], lent[key] = value, from
	}
	t.defaultOrigins, t.valuesByKey = lent, tree
	return t
}

// WithMissingKeyHint returns the table with another hint for problems with missing keys.
func (t Table) WithMissingKeyHint(hint string, keys ...string) Table {
	t.missingKeyHints = maps.Clone(t.missingKeyHints)
	if t.missingKeyHints == nil {
		t.missingKeyHints = map[string]string{}
	}
	for _, key := range keys {
		t.missingKeyHints[key] = hint
	}
	return t
}

// IgnoringMissingKeys returns the table without problems for missing keys, for tables such as
// presets that only hold some of them.
func (t Table) IgnoringMissingKeys() Table { t.ignoresMissingKeys = true; return t }

// HasKey reports whether the table sets the key.
func (t Table) HasKey(key string) bool { _, set := t.valuesByKey[key]; return set }

// StringOrEmpty returns the key's value, or "" if it isn't a string.
func (t Table) StringOrEmpty(key string) string { text, _ := t.valuesByKey[key].(string); return text }

// Keys returns the table's keys, sorted.
func (t Table) Keys() []string { return slices.Sorted(maps.Keys(t.valuesByKey)) }

// Values returns the decoded table.
func (t Table) Values() map[string]any { return t.valuesByKey }

// ResolvePath resolves a path that is relative to the file's folder.
func (t Table) ResolvePath(path string) string { return t.file.ResolvePath(path) }

// ResolvePathAtKey resolves the key's value, a path that is relative to the file that sets it.
func (t Table) ResolvePathAtKey(key string) string {
	return cmp.Or(t.positionOf(key).valueSpan.file, t.file).ResolvePath(t.StringOrEmpty(key))
}

// Subtable returns the table [key]. It is empty if the key is missing or not a table.
func (t Table) Subtable(key string) Table {
	below := Table{file: t.file, valuesByKey: map[string]any{}, positionTree: t.positionOf(key), sectionName: t.sectionName}
	switch value := t.valuesByKey[key].(type) {
	case nil:
	case map[string]any:
		below.valuesByKey = value
	default:
		t.AddError(key, fmt.Sprintf("%s must be a table, not %s", key, describeActualType(value)), fmt.Sprintf("write [%s] or %s = { … }", key, key))
	}
	return below
}

// TablesByName returns the tables [key.NAME], by name.
func (t Table) TablesByName(key string) map[string]Table {
	all, named := t.Subtable(key), map[string]Table{}
	for _, name := range all.Keys() {
		named[name] = all.Subtable(name).WithSectionName(fmt.Sprintf("%s %q", key, name))
	}
	return named
}

// maxTablesPerArray is how many [[key]] tables a file may have.
const maxTablesPerArray = 500

// TableArray returns the tables [[key]], in order.
func (t Table) TableArray(key string) []Table {
	var items []any
	switch value := t.valuesByKey[key].(type) {
	case nil:
		return nil
	case []map[string]any:
		for _, item := range value {
			items = append(items, item)
		}
	case []any:
		items = value
	default:
		t.AddError(key, fmt.Sprintf("%s must be a list of tables, not %s", key, describeActualType(value)), fmt.Sprintf("write [[%s]]", key))
		return nil
	}
	if len(items) > maxTablesPerArray {
		t.AddError(key, fmt.Sprintf("there are %d [[%s]] tables, but at most %d are allowed", len(items), key, maxTablesPerArray), "")
		return nil
	}
	tables := make([]Table, 0, len(items))
	for i, item := range items {
		table, is := item.(map[string]any)
		if !is {
			t.AddError(key, fmt.Sprintf("%s must be a list of tables, but contains %s", key, describeActualType(item)), fmt.Sprintf("write [[%s]]", key))
			continue
		}
		place := t.positionOf(key)
		if of := t.positionTree.childPosition(key).listItemPosition(i); of != nil {
			place = of
		}
		tables = append(tables, Table{file: t.file, valuesByKey: table, positionTree: place, sectionName: fmt.Sprintf("%s %d", key, i+1)})
	}
	return tables
}

// addErrorAtKeyName reports a problem with the key itself, not with its value.
func (t Table) addErrorAtKeyName(key, message, hint string) {
	at := t.positionTree.childPosition(key)
	if at == nil || t.defaultOrigins[key] != "" {
		t.AddError(key, message, hint)
		return
	}
	t.file.addProblemAt(at.keySpan, Problem{SectionName: t.sectionName, Message: message, Hint: hint})
}

// AddError reports an error at a dotted key, such as "select.match". "" is the table itself.
func (t Table) AddError(key, message, hint string) {
	t.addProblem(key, Problem{Message: message, Hint: hint})
}

// AddWarning reports a warning at a dotted key.
func (t Table) AddWarning(key, message, hint string) {
	t.addProblem(key, Problem{Message: message, Hint: hint, IsWarning: true})
}

// AddNote says that a key is outdated.
func (t Table) AddNote(key, message, hint string) {
	if len(t.file.Notes) < maxProblemsPerFile {
		note := t.NewProblemAtKey(key)
		note.Message, note.Hint = message, hint
		t.file.Notes = append(t.file.Notes, note)
	}
}

// FileErrorCount counts the errors of the whole file, without warnings.
func (t Table) FileErrorCount() int {
	n := 0
	for _, p := range t.file.Problems {
		if !p.IsWarning {
			n++
		}
	}
	return n
}

// NewProblemAtKey returns a problem at the key's position. The caller adds the message.
func (t Table) NewProblemAtKey(key string) Problem {
	return t.file.locateProblem(t.positionOf(key).valueSpan, Problem{SectionName: t.sectionName})
}

func (t Table) addProblem(key string, p Problem) {
	if t.file.hasMaxProblems() {
		return
	}
	p.SectionName, p.Message = t.sectionName, t.spellKeyAsWritten(key, p.Message)
	first, _, _ := strings.Cut(key, ".")
	if from := t.defaultOrigins[first]; from != "" {
		p.Message += " (from " + from + ")"
	}
	if key != "" && t.HasKey(first) && !p.IsWarning && t.file.hasErrorAt(t.positionOf(key).valueSpan) {
		return // one error per value is enough, since the others follow from it
	}
	t.file.addProblemAt(t.positionOf(key).valueSpan, p)
}

// positionOf returns the position of a dotted key, or of its closest known parent.
func (t Table) positionOf(key string) *sourcePositionTree {
	place := t.positionTree
	if place == nil {
		place = &sourcePositionTree{}
	}
	for part := range strings.SplitSeq(key, ".") {
		next := place.childPosition(part)
		if i, err := strconv.Atoi(part); next == nil && err == nil && i >= 0 {
			next = place.listItemPosition(i)
		}
		if next == nil {
			break
		}
		place = next
	}
	return place
}

// AddJoinedErrors reports the errors joined in err: each *rules.ConfigKeyError at its key, others at the table.
func (t Table) AddJoinedErrors(err error) {
	if err == nil {
		return
	}
	if joined, many := err.(interface{ Unwrap() []error }); many { //nolint:errorlint // errors.As would find only the first of the joined errors
		for _, each := range joined.Unwrap() {
			t.AddJoinedErrors(each)
		}
		return
	}
	if field, is := err.(*rules.ConfigKeyError); is { //nolint:errorlint // as above
		t.addConfigKeyError(field)
		return
	}
	if inner := errors.Unwrap(err); inner != nil && wrapsConfigKeyError(inner) {
		t.AddJoinedErrors(inner)
		return
	}
	if !t.ignoresMissingKeys {
		t.AddError("", strings.TrimPrefix(err.Error(), t.sectionName+": "), "")
	}
}

func wrapsConfigKeyError(err error) bool {
	var field *rules.ConfigKeyError
	return errors.As(err, &field)
}

func (t Table) addConfigKeyError(field *rules.ConfigKeyError) {
	p := Problem{Message: field.Error(), Hint: field.Hint}
	if hint := t.missingKeyHints[field.Key]; hint != "" && !t.HasKey(field.Key) {
		p.Hint = hint
	}
	if first, _, _ := strings.Cut(field.Key, "."); t.ignoresMissingKeys && !t.HasKey(first) || t.hasErrorAtKeyWithoutFileOrEnvSuffix(field.Key) {
		return
	}
	place := t.positionOf(field.Key)
	if _, lent := t.defaultOrigins[field.Key]; field.InvalidPartLength > 0 && !lent {
		source := cmp.Or(place.valueSpan.file, t.file)
		raw := source.textAt(place.valueSpan)
		from, to := decodedToSourceOffset(raw, field.InvalidValueOffset), decodedToSourceOffset(raw, field.InvalidValueOffset+field.InvalidPartLength)
		at := byteRange{place.valueSpan.start + from, place.valueSpan.start + max(to, from+1), source}
		p.SectionName, p.SourceExcerpt = t.sectionName, source.sourceWithCarets(at)
		t.file.addProblemAt(at, p)
		return
	}
	t.addProblem(field.Key, p)
}

// hasErrorAtKeyWithoutFileOrEnvSuffix reports whether the file already has an error for url while url_file is missing.
func (t Table) hasErrorAtKeyWithoutFileOrEnvSuffix(key string) bool {
	base := strings.TrimSuffix(strings.TrimSuffix(key, "_file"), "_env")
	at := t.positionTree.childPosition(base)
	return base != key && at != nil && t.file.hasErrorAt(at.keySpan)
}

func (f *TOMLFile) textAt(at byteRange) string {
	return string(f.content[min(at.start, len(f.content)):min(at.end, len(f.content))])
}
