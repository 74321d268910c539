package events

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

var repairOrder = []rules.Repair{"", rules.RepairCleaned, rules.RepairShortened, rules.RepairDropped}

func graver(a, b rules.Repair) rules.Repair {
	return repairOrder[max(slices.Index(repairOrder, a), slices.Index(repairOrder, b))]
}

func toJSON[T any](value T) json.RawMessage {
	raw, _ := json.Marshal(value) // it was read from JSON
	return raw
}

func cleanTextOf(raw json.RawMessage) string {
	return strings.TrimSpace(userfile.CleanText(textOf(raw)))
}

// exact repairs a name. It never cuts or joins one, which could give the name of something else.
func exact(c textConstraint) repairer {
	return func(raw json.RawMessage) (json.RawMessage, rules.Repair) {
		text := textOf(raw)
		clean := userfile.CleanText(text)
		switch trimmed := strings.TrimSpace(clean); {
		case raw[0] == '{' || raw[0] == '[' || strings.ContainsRune(text, utf8.RuneError):
		case raw[0] == '"' && clean == strings.ReplaceAll(text, "\r\n", "\n") && (text == "" || c.matches(text)):
			return raw, ""
		case trimmed == "" || c.matches(trimmed):
			return toJSON(trimmed), rules.RepairCleaned
		}
		return nil, rules.RepairDropped
	}
}

// prose repairs text for people.
func prose(c textConstraint) repairer {
	return func(raw json.RawMessage) (json.RawMessage, rules.Repair) {
		if value, repair := exact(c)(raw); value != nil || raw[0] == '{' || raw[0] == '[' {
			return value, repair
		}
		text := strings.ReplaceAll(cleanTextOf(raw), string(utf8.RuneError), "?")
		if !c.accepts("\n") {
			text = strings.Join(strings.Fields(text), " ")
		}
		if utf8.RuneCountInString(text) > c.maxLength {
			return toJSON(fmt.Sprintf("%.*s…", c.maxLength-1, text)), rules.RepairShortened
		}
		return toJSON(text), rules.RepairCleaned
	}
}

// listOf also takes one text for a list, and splits it at the separators.
func listOf(limit int, separators string, repairEntry repairer) repairer {
	return func(raw json.RawMessage) (_ json.RawMessage, all rules.Repair) {
		var entries, kept []json.RawMessage
		if raw[0] == '"' {
			for _, part := range strings.FieldsFunc(cleanTextOf(raw), func(r rune) bool { return strings.ContainsRune(separators, r) }) {
				entries = append(entries, toJSON(part))
			}
			all = rules.RepairCleaned
		} else if json.Unmarshal(raw, &entries) != nil {
			return nil, rules.RepairDropped
		}
		seen := map[string]bool{}
		for _, entry := range entries {
			value, repair := repairEntry(entry)
			switch text := textOf(value); {
			case text == "", seen[text] && len(entries) > limit:
				repair = graver(repair, rules.RepairCleaned)
			case len(kept) == limit:
				return toJSON(kept), rules.RepairDropped
			default:
				kept, seen[text] = append(kept, value), true
			}
			all = graver(all, repair)
		}
		if kept == nil && all == rules.RepairDropped {
			return nil, all
		}
		return toJSON(kept), all
	}
}

func objectOf(limit int, repairEntry repairer) repairer {
	return func(raw json.RawMessage) (_ json.RawMessage, all rules.Repair) {
		var entries map[string]json.RawMessage
		if string(raw) == `""` || string(raw) == "[]" {
			return json.RawMessage("null"), rules.RepairCleaned
		}
		if json.Unmarshal(raw, &entries) != nil {
			return nil, rules.RepairDropped
		}
		kept := map[string]json.RawMessage{}
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			rawName, nameRepair := exact(shortLineConstraint)(toJSON(key))
			value, repair := repairEntry(entries[key])
			if name := textOf(rawName); name == "" || value == nil || kept[name] != nil || len(kept) == limit {
				all = rules.RepairDropped
			} else {
				kept[name], all = value, graver(all, graver(nameRepair, repair))
			}
		}
		return toJSON(kept), all
	}
}

// repairLabel doesn't guess at letters in another encoding, because a policy may look for them.
func repairLabel(raw json.RawMessage) (json.RawMessage, rules.Repair) {
	if strings.ContainsRune(textOf(raw), utf8.RuneError) {
		return nil, rules.RepairDropped
	}
	return prose(mediumLineConstraint)(raw)
}

func repairBool(raw json.RawMessage) (json.RawMessage, rules.Repair) {
	switch value, err := strconv.ParseBool(cleanTextOf(raw)); {
	case err != nil:
		return nil, rules.RepairDropped
	case string(raw) != strconv.FormatBool(value):
		return toJSON(value), rules.RepairCleaned
	}
	return raw, ""
}

func repairStrategy(raw json.RawMessage) (json.RawMessage, rules.Repair) {
	letters := strings.NewReplacer("-", "", "_", "", " ", "", "/", "").Replace
	for _, known := range append(rules.DeploymentStrategy("").ValidValues(), "") {
		if textOf(raw) == known {
			return raw, ""
		}
		if strings.EqualFold(letters(cleanTextOf(raw)), letters(known)) {
			return toJSON(known), rules.RepairCleaned
		}
	}
	return nil, rules.RepairDropped
}

func repairTime(raw json.RawMessage) (json.RawMessage, rules.Repair) {
	text := cleanTextOf(raw)
	at, ok := userfile.ParseTime(text)
	switch number, _ := strconv.ParseFloat(text, 64); {
	case timestampRegexp.MatchString(textOf(raw)) && new(time.Time).UnmarshalText([]byte(text)) == nil:
		return raw, ""
	case text == "":
		return json.RawMessage("null"), rules.RepairCleaned
	case number >= 1e9 && number < 1e10:
		at = time.Unix(int64(number), 0)
	case number >= 1e12 && number < 1e13:
		at = time.UnixMilli(int64(number))
	case !ok || dropAbsurdTime(at).IsZero():
		return nil, rules.RepairDropped
	}
	return toJSON(at.UTC()), rules.RepairCleaned
}

// repairEvidence leaves what a result proves as it is.
func repairEvidence(raw json.RawMessage) (_ json.RawMessage, all rules.Repair) {
	var results []map[string]json.RawMessage
	if json.Unmarshal(raw, &results) != nil {
		return raw, ""
	}
	for key, repairField := range map[string]repairer{
		"name": exact(shortLineConstraint), "summary": prose(longLineConstraint), "link": exact(webLinkConstraint), "tested_at": repairTime,
	} {
		for _, result := range results {
			if textOf(result[key]) == "" {
				continue
			}
			if value, repair := repairField(result[key]); value != nil {
				result[key], all = value, graver(all, repair)
			}
		}
	}
	return toJSON(results), all
}
