package kinds_test

import (
	"encoding/json"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/BurntSushi/toml"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/rules/promql"
)

var nonKindFolders = []string{"compare", "counting", "eprocess", "eventsource", "internal", "kinds", "promql", "quantity", "servicehealth", "suspect", "threshold"}

func folderOfKind(kind string) string {
	folder := strings.ReplaceAll(kind, "-", "")
	if _, err := os.Stat(filepath.Join("..", "internal", folder)); err == nil {
		return "internal/" + folder
	}
	return folder
}

func TestEveryFolderIsAKind(t *testing.T) {
	var want []string
	for _, kind := range kinds.AllRuleKinds() {
		if folder := folderOfKind(kind.Name); !strings.HasPrefix(folder, "internal/") {
			want = append(want, folder)
		}
	}
	entries, err := os.ReadDir("..")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if !entry.IsDir() || slices.Contains(nonKindFolders, entry.Name()) || entry.Name() == "testdata" {
			continue
		}
		if i := slices.Index(want, entry.Name()); i >= 0 {
			want = slices.Delete(want, i, i+1)
		} else {
			t.Errorf("rules/%s is not in kinds.All or nonKindFolders", entry.Name())
		}
	}
	if len(want) > 0 {
		t.Errorf("these kinds have no folder: %v", want)
	}
}

func TestEveryKindHasAReadmeAnExampleAndTests(t *testing.T) {
	for _, kind := range kinds.AllRuleKinds() {
		t.Run(kind.Name, func(t *testing.T) {
			for _, pattern := range []string{"README.md", "example.toml", "*_test.go"} {
				if found, err := filepath.Glob(filepath.Join("..", folderOfKind(kind.Name), pattern)); err != nil || len(found) == 0 {
					t.Errorf("rules/%s lacks %s", folderOfKind(kind.Name), pattern)
				}
			}
		})
	}
}

func TestKindsAreUnique(t *testing.T) {
	var seen []string
	for _, kind := range kinds.AllRuleKinds() {
		if slices.Contains(seen, kind.Name) {
			t.Errorf("%s is listed twice", kind.Name)
		}
		seen = append(seen, kind.Name)
	}
}

// readExampleRuleSpec reads the rule of a kind's example.toml.
func readExampleRuleSpec(t *testing.T, kind rules.ComponentKind) rules.RuleSpec {
	t.Helper()
	var file struct {
		Rule []toml.Primitive `toml:"rule"`
	}
	meta, err := toml.DecodeFile(filepath.Join("..", folderOfKind(kind.Name), "example.toml"), &file)
	if err != nil || len(file.Rule) != 1 {
		t.Fatalf("%d rules, %v", len(file.Rule), err)
	}
	spec := rules.RuleSpec{Name: kind.Name, Window: rules.Duration(5 * time.Minute)}
	options := kind.NewDefaultOptions()
	if err := meta.PrimitiveDecode(file.Rule[0], &spec); err != nil {
		t.Fatal(err)
	}
	if err := meta.PrimitiveDecode(file.Rule[0], options); err != nil {
		t.Fatal(err)
	}
	if spec.Kind == phrase.Kind(kind.Name) { // as the loader of plans does
		spec.Kind = kind.Name
	}
	if unknown := meta.Undecoded(); len(unknown) > 0 {
		t.Fatalf("unknown keys %v", unknown)
	}
	if err := options.Check(); err != nil {
		t.Fatal(err)
	}
	if spec.Options, err = json.Marshal(options); err != nil {
		t.Fatal(err)
	}
	return spec
}

func newPlan(specs ...rules.RuleSpec) rules.Plan {
	return rules.Plan{
		PrometheusName: "main", EvaluationInterval: rules.Duration(15 * time.Second), Rules: specs,
		SeriesSelection: rules.SeriesSelection{LabelMatchers: map[string]string{"job": "checkout"}, VersionLabel: "service_version"},
	}
}

// readmeSections are the sections of every README, in their order. "Details" may follow.
var readmeSections = []string{"Example", "What you will see", "What it finds", "What it misses", "What to change", "Metrics"}

func TestReadmesHaveTheExampleAndAllSections(t *testing.T) {
	for _, kind := range kinds.AllRuleKinds() {
		t.Run(kind.Name, func(t *testing.T) {
			folder := filepath.Join("..", folderOfKind(kind.Name))
			_, link, _ := strings.Cut(readFile(t, filepath.Join(folder, "README.md")), "](")
			page, _, _ := strings.Cut(link, ")")
			readme := readFile(t, filepath.Join(folder, page))
			var headings []string
			textByHeading := map[string]string{}
			for _, section := range strings.Split(readme, "\n## ")[1:] {
				heading, text, _ := strings.Cut(section, "\n")
				if strings.TrimSpace(text) == "" {
					t.Errorf("the section %q is empty", heading)
				}
				headings, textByHeading[heading] = append(headings, heading), text
			}
			if !slices.Equal(headings, readmeSections) && !slices.Equal(headings, slices.Concat(readmeSections, []string{"Details"})) {
				t.Errorf("%s has the sections %q, want %q and perhaps Details", page, headings, readmeSections)
			}
			for heading, want := range map[string]string{
				"Example":           readFile(t, filepath.Join(folder, "example.toml")),
				"What you will see": "```text\n",
				"What to change":    "keys.md#kind--" + phrase.Kind(kind.Name) + ")",
			} {
				if !strings.Contains(textByHeading[heading], want) {
					t.Errorf("the section %q lacks\n%s", heading, want)
				}
			}
		})
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var updateGoldenFiles = flag.Bool("update", false, "update the golden files")

func TestQueriesOfTheExamples(t *testing.T) {
	for _, kind := range kinds.AllRuleKinds() {
		t.Run(kind.Name, func(t *testing.T) {
			got, golden := queriesOfExample(t, kind), filepath.Join("testdata", kind.Name+".promql")
			if *updateGoldenFiles {
				if err := os.WriteFile(golden, []byte(got), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if want := readFile(t, golden); got != want {
				t.Errorf("got\n%swant\n%sIf that is right, run the test with -update.", got, want)
			}
		})
	}
}

// queriesOfExample returns the query that explain draws the rule with. If there is none, it returns the rule's own, one a line.
func queriesOfExample(t *testing.T, kind rules.ComponentKind) string {
	t.Helper()
	d := rules.Deployment{Service: "checkout", Environment: "production", Version: "2.4.0", OccurredAt: time.Unix(1_700_000_000, 0)}
	built, err := kinds.BuildRules(newPlan(readExampleRuleSpec(t, kind)))
	if err != nil {
		t.Fatal(err)
	}
	if evidence, isOfPicture := built[0].NewEvidence(d).(*adapter.Evidence); isOfPicture {
		return evidence.AddQueryResultsAndEvaluate(d.OccurredAt.Add(time.Minute), nil).PromQL.String() + "\n"
	}
	if shown := graphOf(built[0], d); shown != "" {
		return shown + "\n"
	}
	var lines strings.Builder
	for _, q := range built[0].Queries(d) {
		values := maps.Clone(q.PlaceholderValues)
		values["previous"] = "2.3.0" // some queries need it
		text, err := promql.BindTemplate(q.PromQLTemplate, values)
		if err != nil {
			t.Fatal(err)
		}
		lines.WriteString(text + "\n")
	}
	return lines.String()
}

func TestARuleCanIgnoreSelect(t *testing.T) {
	plan := newPlan(rules.RuleSpec{Name: "one", Kind: "crash", PlanSeriesSelectionUse: rules.IgnorePlanSeriesSelection, Options: []byte(`{"restarts":"x_total","max":2}`)})
	built, err := kinds.BuildRules(plan)
	if err != nil {
		t.Fatal(err)
	}
	for _, q := range built[0].Queries(rules.Deployment{Version: "2"}) {
		if strings.Contains(q.PromQLTemplate, "job") || strings.Contains(q.PromQLTemplate, "service_version") {
			t.Errorf("got query %s", q.PromQLTemplate)
		}
	}
}

func TestReferenceHasAllOptions(t *testing.T) {
	reference, err := os.ReadFile("../../docs/reference/keys.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range kinds.AllRuleKinds() {
		t.Run(kind.Name, func(t *testing.T) {
			_, section, _ := strings.Cut(string(reference), "#### `kind = \""+phrase.Kind(kind.Name)+"\"`")
			section, _, _ = strings.Cut(section, "\n#")
			options := reflect.TypeOf(kind.NewDefaultOptions()).Elem()
			for i := range options.NumField() {
				field := options.Field(i)
				name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
				if name == "" || name != field.Tag.Get("toml") || field.Tag.Get("doc") == "" {
					t.Errorf("%s: tags json %q, toml %q, doc %q", field.Name, name, field.Tag.Get("toml"), field.Tag.Get("doc"))
				}
				if !strings.Contains(section, "`"+name+"`") {
					t.Errorf("docs/reference/keys.md lacks the option `%s`", name)
				}
			}
		})
	}
}

func TestBuildRulesReturnsAllErrors(t *testing.T) {
	plan := newPlan(
		rules.RuleSpec{Name: "one", Kind: "error-rate", EvaluationMethod: "threshold", Options: []byte(`{"errors":"x","requests":"x"}`)},
		rules.RuleSpec{Name: "two", Kind: "nothing"},
		rules.RuleSpec{Name: "three", Kind: "crash", Options: []byte(`{"restarts":"x","max":"2","from_the_future":1}`)},
		rules.RuleSpec{Name: "four", Kind: "crash", EvaluationMethod: "test", Options: []byte(`{"restarts":"x","max":2}`)},
		rules.RuleSpec{Name: "five", Kind: "crash", Options: []byte(`{"restarts":"x","max":2}`)},
	)
	built, err := kinds.BuildRules(plan)
	if err == nil || len(built) != 1 {
		t.Fatalf("%d rules, %v", len(built), err)
	}
	for _, want := range []string{`rule "one": max: a limit is required`, `rule "two": unknown kind`, `rule "three"`, "from_the_future", `rule "four": judge: "test" is not supported here`} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q is missing in\n%v", want, err)
		}
	}
}
