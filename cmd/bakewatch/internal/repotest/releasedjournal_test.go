package repotest

import (
	"context"
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestReleasedJournalFoldsAsItDid(t *testing.T) {
	t.Parallel()
	_, entries := openReleasedJournal(t)
	expectRecordedFold(t, entries, "7161eb92/folded.jsonl.gz")
}

var removedFields = regexp.MustCompile(`\.(TaskLabel|TaskFinding|EndsConstant)$`)

func expectRecordedFold(t *testing.T, entries []watcher.Entry, recording string) {
	t.Helper()
	steps := readReleasedLines(t, recording)
	if len(entries) < len(steps) {
		t.Fatalf("read %d of %d entries", len(entries), len(steps))
	}
	lanes, recorded := map[rules.LaneID]watcher.Lane{}, map[rules.LaneID]foldedValues{}
	for i, changes := range steps {
		e := entries[i]
		if recorded[e.Lane] == nil {
			lanes[e.Lane], recorded[e.Lane] = watcher.Lane{ID: e.Lane}, foldedValues{}
		}
		lanes[e.Lane] = lanes[e.Lane].WithEntryApplied(e)
		want, have := recorded[e.Lane], describeFold(t, e, lanes[e.Lane])
		testkit.StopOn(t, json.Unmarshal([]byte(changes), &want))
		maps.DeleteFunc(want, func(_, value string) bool { return value == "" })
		var wrong []string
		for path, value := range want {
			isUnusedAndGone := have[path] == "" && (value == `""` || value == "false") && removedFields.MatchString(path)
			if have[path] != value && !isUnusedAndGone {
				wrong = append(wrong, fmt.Sprintf("%s was %s, is %s", path, value, have[path]))
			}
		}
		if slices.Sort(wrong); len(wrong) > 0 {
			t.Fatalf("entry %d (%s, %s) no longer means what it did:\n%s", e.Seq, e.Lane, e.Kind, strings.Join(wrong[:min(len(wrong), 20)], "\n"))
		}
	}
}

// openReleasedJournal stores the recorded messages in NATS, so that the daemon's own code decodes them.
func openReleasedJournal(t *testing.T) (journal *nats.Journal, entries []watcher.Entry) {
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: t.TempDir()})
	testkit.StopOn(t, err)
	t.Cleanup(func() { testkit.StopOn(t, conn.Close(context.Background())) })
	lines := readReleasedLines(t, "7161eb92/journal.txt.gz")
	for _, line := range lines {
		subject, body, _ := strings.Cut(line, " ")
		_, err = conn.JetStream().Publish(t.Context(), subject, []byte(body))
		testkit.StopOn(t, err)
	}
	journal, err = conn.Journal(t.Context())
	testkit.StopOn(t, err)
	report, err := journal.Verify(t.Context(), func(e watcher.Entry) { entries = append(entries, e) })
	if err != nil || len(report.Violations) > 0 || len(entries) != len(lines) {
		t.Fatalf("read %d of %d entries: %v %v", len(entries), len(lines), err, report.Violations)
	}
	return journal, entries
}

// foldedValues are values by their path of exported Go names, which can't change along with a JSON key.
type foldedValues map[string]string

// describeFold describes an entry as it was read, and its lane after it.
func describeFold(t *testing.T, e watcher.Entry, lane watcher.Lane) foldedValues {
	f := foldedValues{}
	f.add("Lane", reflect.ValueOf(lane))
	f.addFormerVersions(lane.Ledger)
	if w := lane.OpenWatch; w != nil {
		f.add("Phase", reflect.ValueOf(w.Phase()))
		f.add("BakeEndsAt", reflect.ValueOf(w.BakeEndsAt()))
	}
	for path, value := range f {
		if strings.Contains(value, " ") { // the fold's sentences may be reworded; stored ones are compared below
			f[path] = "some words"
		}
	}
	f.add("Entry", reflect.ValueOf(e))
	if e.Plan != nil {
		f.addRules(t, *e.Plan)
	}
	return f
}

// addFormerVersions reads from the history what the lanes of releases up to 0.6.0 also had in fields.
func (f foldedValues) addFormerVersions(l watcher.Ledger) {
	rows := l.History()
	f.add("Lane.Ledger.LiveVersion", reflect.ValueOf(rows.Expected().Version))
	f.add("Lane.Ledger.IsLiveVersionUnwatched", reflect.ValueOf(rows.Expected().IsUnwatched))
	f.add("Lane.Ledger.LiveMismatch", reflect.ValueOf(l.Mismatch()))
	f.add("Lane.Ledger.HealthyVersions", reflect.ValueOf(rows.List("healthy")))
	f.add("Lane.Ledger.ManuallyRevertedVersions", reflect.ValueOf(rows.List("left")))
	f.add("Lane.Ledger.UnannouncedVersions", reflect.ValueOf(rows.List("unannounced")))
	known := rows[:0:0]
	for _, r := range rows {
		if r.Role != "seen" || rows.Has("served", r.Version) {
			known = append(known, r)
		}
	}
	f.add("Lane.Ledger.ReplacedVersion", reflect.ValueOf(known.Predecessor().Version))
	served := append([]string{""}, rows.List("served")...)
	f.add("Lane.Ledger.ServedVersion", reflect.ValueOf(served[len(served)-1]))
}

// addRules decodes the options, which a plan holds as raw JSON.
func (f foldedValues) addRules(t *testing.T, plan rules.Plan) {
	built, _ := kinds.BuildRules(plan)
	f["BuiltRules"] = strconv.Itoa(len(built))
	for _, kind := range kinds.AllRuleKinds() {
		for _, spec := range plan.Rules {
			if spec.Kind == kind.Name {
				options := kind.NewDefaultOptions()
				testkit.StopOn(t, json.Unmarshal(spec.Options, options))
				f.add("Options["+spec.Name+"]", reflect.ValueOf(options))
			}
		}
	}
}

func (f foldedValues) add(path string, v reflect.Value) {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if !v.IsValid() {
		f[path] = "nil"
		return
	}
	switch value := v.Interface().(type) {
	case rules.PackedCurvePoints:
		f[path] = strings.ReplaceAll(fmt.Sprint(value.Unpack()), " ", ",")
	case json.RawMessage:
		f[path] = strconv.Quote(string(value))
	case encoding.TextMarshaler:
		text, _ := value.MarshalText()
		f[path+".Text"] = strconv.Quote(string(text))
		f.addByKind(path, v)
	default:
		f.addByKind(path, v)
	}
}

// addByKind calls no String method, because those may be reworded.
func (f foldedValues) addByKind(path string, v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				f.add(path+"."+field.Name, value)
			} else if field.Anonymous && value.Kind() == reflect.Struct { // the former fields
				f.addByKind(path, value)
			}
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		f[path+".len"] = strconv.Itoa(v.Len())
		for key, element := range v.Seq2() {
			f.add(fmt.Sprintf("%s[%v]", path, key), element)
		}
	case reflect.Uint64:
		f[path] = strconv.FormatUint(v.Uint(), 10)
	default:
		f[path] = fmt.Sprintf("%#v", v)
	}
}
