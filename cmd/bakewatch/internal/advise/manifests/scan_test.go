package manifests

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

const deployment = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\n"

func repeatWithNumbers(format string, count int) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, format, i, i+1)
	}
	return text.String()
}

func TestTooLargeManifestsAreRefusedAtTheirLine(t *testing.T) {
	numbers := "[" + strings.Repeat("1,", 200_000) + "]"
	megabyte := strings.Repeat("x", 1<<20)
	for name, c := range map[string]struct{ text, want string }{
		"a wide map":             {"---\n" + strings.Repeat("a: b\n", 130_000), ":125001:1: the object from line 1 has more than 250,000 keys and values"},
		"a long list":            {"a: b\n---\n" + strings.Repeat("- 1\n", 260_000), "the object from line 2 has more than 250,000"},
		"a long item in JSON":    {`{"items":[{},` + "\n" + `{"a":` + numbers + `,"b":` + numbers + "}]}", ":2:1: the object from line 2 has more than 250,000"},
		"a quote in plain text":  {"a: it\n  's\nb: " + numbers + "\nc: " + numbers, ":4:1: the object from line 1 has more than 250,000"},
		"aliases that multiply":  {"a0: &a0 [1]\n" + repeatWithNumbers("a%[2]d: &a%[2]d [*a%[1]d, *a%[1]d]\n", 80), "more than 250,000 keys and values"},
		"a long scalar":          {"a: |\n " + strings.Repeat(megabyte, 4), ":1:1: the object from line 1 has more than 4 MiB"},
		"aliases of text":        {"a: &a " + megabyte + strings.Repeat("\n--- *a", 64), "more than 64 MiB"},
		"many values":            {"a: &a " + numbers + strings.Repeat("\n--- *a", 20), "more than 4 million"},
		"many anchored values":   {strings.Repeat("--- &a "+numbers+"\n", 3), "more than 250,000 keys and values in anchors"},
		"many documents":         {strings.Repeat("---\n", 100_001), "more than 100,000 documents"},
		"many comments":          {strings.Repeat("#\n", 250_001), "more than 250,000 comments"},
		"many workloads":         {strings.Repeat("---\n"+deployment, 20_001), ":80003:1: there are more than 20,000 workloads"},
		"many repeated items":    {"items:\n- &a {kind: Rollout}\n" + strings.Repeat("- *a\n", 20_000), "more than 20,000 workloads"},
		"deep nesting":           {strings.Repeat("- ", 600) + strings.Repeat("[", 600), "more than 1,000 levels"},
		"a prefix for every tag": {"%TAG ! x\n--- a", "%TAG is not supported"},
	} {
		if got := new(Batch).Add("a.yaml", []byte(c.text)).String(); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestFilesShareTheLimitOfWorkloads(t *testing.T) {
	var batch Batch
	if refusal := batch.Add("a.yaml", []byte(strings.Repeat("---\n"+deployment, 20_000))); refusal != nil {
		t.Fatal(refusal)
	}
	if refusal := batch.Add("b.yaml", []byte("kind: Autoscaler\ntarget: {kind: Deployment}")); refusal != nil {
		t.Fatal(refusal)
	}
	if got := batch.Add("c.yaml", []byte(deployment)).String(); !strings.HasPrefix(got, "c.yaml:2:1: there are more than 20,000") {
		t.Errorf("got %q", got)
	}
}

func TestLargeListsAndTextsAreAccepted(t *testing.T) {
	numbers := "[" + strings.Repeat("1,", 100_000) + "]"
	for name, text := range map[string]string{
		"kubectl's YAML":    "items:\n" + strings.Repeat("- a: "+numbers+"\n", 3) + "kind: List",
		"indented items":    "items: # all\n" + strings.Repeat("  - a: "+numbers+"\n", 3),
		"JSON":              `{"items": [` + strings.Repeat(numbers+",", 3) + "]}",
		"JSON in ConfigMap": "data:\n  a: |\n" + strings.Repeat("    "+numbers+"\n", 3) + "  b: '" + strings.Repeat(numbers, 3) + "'",
	} {
		if refusal := new(Batch).Add("a.yaml", []byte(text)); refusal != nil {
			t.Errorf("%s: %v", name, refusal)
		}
	}
}

func TestPositionsInACutListAreThoseOfTheFile(t *testing.T) {
	const item = "{apiVersion: apps/v1, kind: Deployment, a: [1, 2, 3]}"
	for _, text := range []string{
		"items:\n" + strings.Repeat("- "+item+"\n", 4) + "kind: List",
		"items: [\n" + strings.Repeat(" "+item+",\n", 4) + "]\nkind: List",
		"{items: [" + strings.Repeat(item+", ", 4) + "], kind: List}",
	} {
		cut := scanWithSmallParts([]byte(text))
		want, _ := listWorkloads(File{text: cut.text})
		got, err := listWorkloads(cut)
		if err != nil || len(cut.cuts) < 3 || len(want) != 4 || !slices.Equal(got, want) {
			t.Errorf("%d cuts in %q: got %q, %v, want %q", len(cut.cuts), text, got, err, want)
		}
		broken := scanWithSmallParts([]byte(text + "\n---\na: @"))
		_, err = listWorkloads(broken)
		if want := fmt.Sprintf("line %d: found character", strings.Count(text, "\n")+3); !strings.HasPrefix(broken.describeError(err), want) {
			t.Errorf("%q: got %q, want %q", text, broken.describeError(err), want)
		}
	}
}

func scanWithSmallParts(text []byte) File {
	s := newScanner(text)
	s.partSize = 1
	s.scan()
	return File{text: text, cuts: s.cuts}
}

func listWorkloads(f File) (all []string, err error) {
	err = f.readWorkloads(func(m manifest) {
		line, column := findOriginalPosition(f.cuts, m.node.Line, m.node.Column)
		all = append(all, fmt.Sprintln(line, column, m.object.Object))
	})
	return all, err
}

func parseDocuments(from io.Reader) (documents []*yaml.Node, err error) {
	for decoder := yaml.NewDecoder(from); ; {
		document := &yaml.Node{}
		if err := decoder.Decode(document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
}

func countNodes(nodes []*yaml.Node) (count int) {
	for _, node := range nodes {
		count += 1 + countNodes(node.Content)
	}
	return count
}

// listItems returns the number of nodes in each item of a List.
func listItems(documents []*yaml.Node) (counts []int) {
	for _, document := range documents {
		if items := findNode(document.Content[0], "items"); items.Kind == yaml.SequenceNode {
			for _, item := range items.Content {
				counts = append(counts, countNodes(item.Content))
			}
		}
	}
	return counts
}

func FuzzScannerAgreesWithParser(f *testing.F) {
	for _, seed := range []string{
		deployment + "spec:\n  a:\n  - b: 'it''s [1'\n    c: \"\\\" [\"\n  - - x\n    - y # [\n",
		"items:\n- a: |2-\n     '\n    x\n  b: >\n\n   \"\n- c: d\n    'e\n- [1, 2, 3, 4]\nkind: List\n",
		`{"items": [{"a": [1, {}]}, {"b":"]"}, [a: b, ? c, {d, e}]], "kind": "List"}`,
		"%YAML 1.1\n---\n? [a]\n: !!set {a}\n...\n--- |\n a\n--- a\nb\n---\r\n- a\u0085- b\u2028- c\r",
		"  -\n  |\n\n  - [1, 2, 3]",
		"items: [&a {x: [1]}, *a, {<<: *a}]\nb: &b\n- 1\n&c c: *b\n",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		s := newScanner(text)
		s.partSize = 1
		s.scan()
		documents, err := parseDocuments(bytes.NewReader(text))
		isDecodedByParser := bytes.HasPrefix(text, []byte("\ufeff")) || !utf8.Valid(text)
		if err != nil || s.refusal != nil || isDecodedByParser {
			return
		}
		nodes := countNodes(documents)
		if bytes.Contains(text, []byte("?")) { // after "[? ", the parser drops a comma or a bracket
			if 2*s.file.values < nodes {
				t.Errorf("%d values for over twice as many nodes: %d", s.file.values, nodes)
			}
			return
		}
		if s.file.values < nodes {
			t.Errorf("%d values for %d nodes", s.file.values, nodes)
		}
		if !bytes.Contains(text, []byte("*")) && s.file.values > 2*nodes+2*bytes.Count(text, []byte("..."))+valuesPerDocument {
			t.Errorf("%d values for only %d nodes", s.file.values, nodes)
		}
		parts, err := parseDocuments(applyCuts(text, s.cuts))
		hasOneList := bytes.Count(text, []byte("items")) == 1 && !bytes.Contains(text, []byte("*"))
		hasOtherItems := hasOneList && !slices.Equal(listItems(parts), listItems(documents))
		if err != nil || hasOtherItems {
			t.Errorf("the cuts %v change the items: %v", s.cuts, err)
		}
	})
}

func TestValuesAreDecodedAsByTheLibrary(t *testing.T) {
	for _, text := range []string{
		"{a: 1, b: 1.5, c: true, d: ~, e: '1', f: 2026-01-02, g: !!binary aGk=, h: [0x10, {}], '<<': 1}",
		"a: &a {x: 1, y: 1}\nb: &b {y: 2, z: 2}\nc: {<<: [*a, *b], x: 3}\nd: {<<: *b}",
		"{a: 1, a: 2}", "a: &a [*a]", "a: {<<: 1}", "{[a]: 1}", "a: !!int x",
	} {
		documents, err := parseDocuments(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		var want map[string]any
		wantErr := documents[0].Decode(&want)
		got, err := valueDecoder{}.decode(documents[0].Content[0])
		hasOtherValue := err == nil && !reflect.DeepEqual(got, want)
		if (err == nil) != (wantErr == nil) || hasOtherValue {
			t.Errorf("%s: got %v, %v, want %v, %v", text, got, err, want, wantErr)
		}
	}
}

func BenchmarkReadManifests(b *testing.B) {
	for name, text := range map[string]string{
		"50,000 keys":        deployment + repeatWithNumbers("k%d: %d\n", 50_000),
		"15 million numbers": deployment + "a: [" + strings.Repeat("1,", 15_000_000) + "]",
		"1,000 items":        "kind: List\nitems:\n" + strings.Repeat("- apiVersion: apps/v1\n  kind: Deployment\n"+repeatWithNumbers("  k%d: v%d\n", 400), 1000),
	} {
		b.Run(name, func(b *testing.B) {
			data := []byte(text)
			for b.Loop() {
				var batch Batch
				if batch.Add("a.yaml", data) != nil {
					continue
				}
				if err := batch.Files[0].readWorkloads(func(manifest) {}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
