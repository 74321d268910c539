package strict

import (
	"fmt"
	"strings"
)

// VisitTables calls visit for each table at a dotted path, such as "template.*.rule". A list stands for its tables, and * for
// every key. It leaves values of other types to the decoder.
func (t Table) VisitTables(path string, visit func(Table)) {
	if path == "" {
		visit(t)
		return
	}
	first, rest, _ := strings.Cut(path, ".")
	for key, value := range t.valuesByKey {
		if key == first || first == "*" {
			t.visitValue(value, t.positionTree.childPosition(key), rest, visit)
		}
	}
}

func (t Table) visitValue(value any, place *sourcePositionTree, path string, visit func(Table)) {
	switch value := value.(type) {
	case map[string]any:
		Table{file: t.file, valuesByKey: value, positionTree: place}.VisitTables(path, visit)
	case []map[string]any:
		for i, item := range value {
			t.visitValue(item, place.listItemPosition(i), path, visit)
		}
	case []any:
		for i, item := range value {
			t.visitValue(item, place.listItemPosition(i), path, visit)
		}
	}
}

// RenameKey changes the file itself, so call it before other tables are made from that. Problems still point to the key as it is written.
func (t Table) RenameKey(former, current string) {
	value, isSet := t.valuesByKey[former]
	if !isSet {
		return
	}
	if t.HasKey(current) {
		t.addErrorAtKeyName(former, fmt.Sprintf("%s is another name for %s", former, current), "remove one of them")
		delete(t.valuesByKey, former)
		return
	}
	t.AddNote(former, former+" is now called "+current, "write that name")
	delete(t.valuesByKey, former)
	t.valuesByKey[current] = value
	if place := t.positionTree.childPosition(former); place != nil {
		t.positionTree.childrenByKey[current] = place
		place.formerKey, place.currentKey = former, current
	}
}

// spellKeyAsWritten makes a problem at a dotted key use the file's own name for it, so that people find it there.
func (t Table) spellKeyAsWritten(key, message string) string {
	parts := strings.Split(key, ".")
	for i := range parts {
		place := t.positionOf(strings.Join(parts[:i+1], "."))
		if place.currentKey == parts[i] {
			message = strings.Replace(message, place.currentKey, place.formerKey, 1)
		}
	}
	return message
}
