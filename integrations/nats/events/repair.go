package events

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// repairer returns a value that parseNativeEvent accepts, or nil, and what it had to do for that.
type repairer func(json.RawMessage) (json.RawMessage, rules.Repair)

// repairers has the optional fields, except for the step: without it, the event would mean "finished".
var repairers = map[string]repairer{
	"at": repairTime, "planned_at": repairTime, "committed_at": repairTime,
	"reversible": repairBool, "retry": repairBool,

	"strategy": repairStrategy,
	"stage":    exact(stageNameConstraint),
	"slot":     exact(nameConstraint),
	"flag":     exact(nameConstraint),
	"cohort":   exact(nameConstraint),
	"previous": exact(versionConstraint),
	"by":       exact(mediumLineConstraint),
	"authors":  listOf(maxAuthors, "\n,;", exact(mediumLineConstraint)),
	"release":  exact(shortLineConstraint),
	"commit":   exact(shortLineConstraint),
	"artifact": exact(longLineConstraint),
	"labels":   objectOf(maxLabels, repairLabel),
	"links":    objectOf(maxLinks, exact(webLinkConstraint)),

	"source":         prose(longLineConstraint),
	"failure_status": prose(shortLineConstraint),
	"notes":          prose(multilineConstraint),
	"known_issues":   listOf(maxKnownIssues, "\n", prose(longLineConstraint)),
	"goal":           prose(longLineConstraint),
	"owner":          prose(mediumLineConstraint),
	"risks":          listOf(maxRisks, "\n", prose(longLineConstraint)),
	"changes":        listOf(maxChanges, "\n", prose(mediumLineConstraint)),
	"instructions":   objectOf(2, prose(multilineConstraint)),
	"evidence":       repairEvidence,
}

// cautiousValues replace a dropped field whose absence would allow more.
var cautiousValues = map[string]string{"reversible": `false`, "failure_status": `"failed"`}

// repairFields cleans or drops the invalid optional fields. It leaves what the event can't do without for the parser to refuse.
func (t *translation) repairFields() {
	for _, key := range append([]string{"strategy"}, slices.Sorted(maps.Keys(repairers))...) { // the flag depends on it
		raw := t.fields[key]
		if raw == nil || string(raw) == "null" {
			continue
		}
		switch value, repair := repairers[key](raw); {
		case repair == "":
		case value != nil:
			t.fields[key], t.repairs = value, t.repairs.With(rules.Repairs{key: repair})
		case releaseFieldReaders[key] != nil: // it stays among the unknown fields
		case t.isOptional(key):
			t.dropField(key)
		}
	}
}

var toggleWords = regexp.MustCompile(`(?i)feature|flag|toggle`)

// isOptional is false for a field that chooses the lane, or that the step needs.
func (t *translation) isOptional(key string) bool {
	switch key {
	case "strategy":
		return t.fields[key] != nil && !toggleWords.Match(t.fields[key]) && textOf(t.fields["flag"]) == "" && t.repairs["flag"] == ""
	case "flag":
		strategy := rules.DeploymentStrategy(textOf(t.fields["strategy"]))
		return strategy != rules.StrategyFeatureToggle
	case "stage":
		return textOf(t.fields["step"]) != string(rules.DeploymentStageReached)
	}
	return repairers[key] != nil
}

func (t *translation) dropField(key string) {
	if key == "at" {
		t.droppedDay, _ = time.Parse(time.DateOnly, fmt.Sprintf("%.10s", textOf(t.fields[key])))
	}
	delete(t.fields, key)
	if value, ok := cautiousValues[key]; ok {
		t.fields[key] = json.RawMessage(value)
	}
	t.repairs = t.repairs.With(rules.Repairs{key: rules.RepairDropped})
}

// readRepairs reads what announce or the HTTP receiver has repaired. A sender can only lower the power with it.
func readRepairs(f fieldReader) (repairs rules.Repairs) {
	_ = json.Unmarshal(f.unreadFields["repairs"], &repairs) // anything else is an unknown field
	maps.DeleteFunc(repairs, func(key string, r rules.Repair) bool {
		return repairers[key] == nil || slices.Index(repairOrder, r) < 1
	})
	if len(repairs) == 0 {
		return nil
	}
	delete(f.unreadFields, "repairs")
	return repairs
}

// noteIgnoredFields adds the evidence and instructions that have the right type, but stayed among the unknown fields.
func noteIgnoredFields(d *rules.Deployment) {
	for key, start := range map[string]string{"evidence": "[", "instructions": "{"} {
		if bytes.HasPrefix(d.UnknownFieldsByName[key], []byte(start)) {
			d.Repairs = d.Repairs.With(rules.Repairs{key: rules.RepairDropped})
		}
	}
}

// cleanRequestFields only makes the repairs that lose nothing but the end of the notes. The sender waits, and hears of the rest.
func cleanRequestFields(fields map[string]json.RawMessage) {
	for key, repairField := range repairers {
		if fields[key] == nil {
			continue
		}
		if value, repair := repairField(fields[key]); value != nil && (repair == rules.RepairCleaned || key == "notes") {
			fields[key] = value
		}
	}
}
