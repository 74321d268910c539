package strict

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/rules"
)

func parseTestTOML(t *testing.T, text string) (*TOMLFile, Table) {
	t.Helper()
	f, ok := ParseTOMLFileContent("a.toml", []byte(text))
	if !ok {
		t.Fatal(f.Problems)
	}
	return f, f.RootTable()
}

func TestPositions(t *testing.T) {
	f, root := parseTestTOML(t, `a.b = 1
list = [ "x", ["y"], { k = 2 } ]
[table."quoted.key"]
in = { line = { deep = "z" } }
[[many]]
n = 1
[many.sub]
m = 2
[[many]]
n = 3
`)
	for path, want := range map[string]string{
		"a.b": "1:7", "list": "2:8", "list.0": "2:10", "list.2.k": "2:28", "table": "3:2", "many.0.n": "6:5",
		"many.0.sub.m": "8:5", "many.1.n": "10:5", "many.1.unknown": "9:3", "unknown": "0:0",
	} {
		t.Run(path, func(t *testing.T) {
			f.Problems = nil
			root.AddError(path, "x", "")
			if p := f.Problems[0]; fmt.Sprintf("%d:%d", p.Line, p.Column) != want {
				t.Errorf("%s is at %d:%d, want %s", path, p.Line, p.Column, want)
			}
		})
	}
}

func TestCarets(t *testing.T) {
	for name, test := range map[string]struct{ toml, wrong, want string }{
		"literal string":            {`k = 'sum(BAD)'`, "BAD", "k = 'sum(BAD)'\n         ^^^"},
		"after escapes":             {`k = "a\"b\tc BAD"`, "BAD", `k = "a\"b\tc BAD"` + "\n             ^^^"},
		"after Unicode escapes":     {`k = "\u00e4\U0001F525 BAD"`, "BAD", `k = "\u00e4\U0001F525 BAD"` + "\n" + strings.Repeat(" ", 22) + "^^^"},
		"after wide characters":     {`k = "größe BAD"`, "BAD", `k = "größe BAD"` + "\n           ^^^"},
		"multi-line literal string": {"k = '''\nfirst\n  BAD\n'''", "BAD", "  BAD\n  ^^^"},
		"multi-line basic string":   {"k = \"\"\"\nfirst \\\n   second BAD\"\"\"", "BAD", "   second BAD\"\"\"\n          ^^^"},
		"after tabs":                {"\tk = 'BAD'", "BAD", "\tk = 'BAD'\n\t     ^^^"},
	} {
		t.Run(name, func(t *testing.T) {
			f, root := parseTestTOML(t, test.toml)
			offset := strings.Index(root.StringOrEmpty("k"), test.wrong)
			root.AddJoinedErrors(&rules.ConfigKeyError{Key: "k", Err: errors.New("bad"), InvalidValueOffset: offset, InvalidPartLength: len(test.wrong)})
			want := "    " + strings.ReplaceAll(test.want, "\n", "\n    ")
			if got := f.Problems[0].SourceExcerpt; got != want {
				t.Errorf("\n got:\n%s\nwant:\n%s", got, want)
			}
		})
	}
}

func TestCaretsInLongLine(t *testing.T) {
	f, root := parseTestTOML(t, "k = '"+strings.Repeat("x", 10_000)+"BAD!"+strings.Repeat("y", 10_000)+"'")
	root.AddJoinedErrors(&rules.ConfigKeyError{Key: "k", Err: errors.New("bad"), InvalidValueOffset: 10_000, InvalidPartLength: 4})
	if source := f.Problems[0].SourceExcerpt; len(source) > 700 || !strings.Contains(source, "BAD!") {
		t.Errorf("%d bytes: %s", len(source), source)
	}
}

func TestJoinedErrors(t *testing.T) {
	f, root := parseTestTOML(t, "a = 1\nb = 2\n")
	root = root.WithSectionName(`rule "x"`)
	root.AddJoinedErrors(errors.Join(
		&rules.ConfigKeyError{Key: "a", Err: errors.New("one")},
		fmt.Errorf("wrapped: %w", errors.Join(&rules.ConfigKeyError{Key: "b", Err: errors.New("two"), Hint: "three"}, errors.New(`rule "x": four`))),
	))
	want := "a.toml:1:5: rule \"x\": a: one\na.toml:2:5: rule \"x\": b: two; three\na.toml: rule \"x\": four"
	if got := f.Problems.String(); got != want {
		t.Errorf("\n got:\n%s\nwant:\n%s", got, want)
	}
}

func TestWrongValueKeepsDefault(t *testing.T) {
	f, root := parseTestTOML(t, "bake = 'x'\n")
	options := struct {
		Bake model.Duration `toml:"bake"`
	}{Bake: 7}
	root.Decode(&options)
	root.AddJoinedErrors(&rules.ConfigKeyError{Key: "bake", Err: errors.New("must not be empty")})
	if options.Bake != 7 || len(f.Problems) != 1 {
		t.Errorf("%v, %v", options.Bake, f.Problems)
	}
}

func TestDidYouMeanHint(t *testing.T) {
	known := []string{"bake", "bake_min", "window", "warm_up"}
	for wrong, want := range map[string]string{
		"baek": `did you mean "bake"?`, "Window": `did you mean "window"?`, "bakemin": `did you mean "bake_min"?`,
		"colour": `use "bake", "bake_min", "window" or "warm_up"`, strings.Repeat("x", 1000): `use "bake", "bake_min", "window" or "warm_up"`,
	} {
		if got := DidYouMeanHint(wrong, known); got != want {
			t.Errorf("%.20s: %s, want %s", wrong, got, want)
		}
	}
	if got := DidYouMeanHint("x", nil); got != "" {
		t.Errorf("a hint without known words: %s", got)
	}
}

func TestProblemsNameOriginOfDefaults(t *testing.T) {
	f, root := parseTestTOML(t, "[rule]\nkind = 'x'\n")
	rule := root.Subtable("rule").WithDefaults(map[string]any{"kind": "no", "max": "bad"}, `preset "p"`)
	rule.AddJoinedErrors(&rules.ConfigKeyError{Key: "max", Err: errors.New("wrong"), InvalidValueOffset: 1, InvalidPartLength: 1})
	if got, want := f.Problems.String(), `a.toml:1:2: max: wrong (from preset "p")`; got != want || rule.StringOrEmpty("kind") != "x" {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestIsSecretKey(t *testing.T) {
	for key, want := range map[string]bool{
		"password": true, "client_secret": true, "X-Api-Key": true, "Authorization": true, "API_TOKEN": true,
		"password_file": false, "tokens_per_second": false, "key": false, "secretary": false,
	} {
		if IsSecretKey(key) != want {
			t.Errorf("%s: %v", key, !want)
		}
	}
}

// testOptionsOfEveryType has a field of every type that option structs use.
type testOptionsOfEveryType struct {
	Text             string                     `toml:"text" doc:"a text"`
	StringList       []string                   `toml:"list"`
	IntList          []int                      `toml:"numbers"`
	StringMap        map[string]string          `toml:"table"`
	AnyMap           map[string]any             `toml:"any"`
	Float            float64                    `toml:"share"`
	SmallUint        uint8                      `toml:"count"`
	OptionalBool     *bool                      `toml:"yes"`
	EnforcementMode  rules.EnforcementMode      `toml:"mode"`
	RollbackTarget   rules.RollbackTargetChoice `toml:"target"`
	Duration         model.Duration             `toml:"wait"`
	VersionJoin      *rules.VersionJoin         `toml:"join"`
	FilePath         string                     `toml:"some_file"`
	DecodedElsewhere DecodedElsewhere           `toml:"other"`
}

func FuzzDecode(f *testing.F) {
	for _, seed := range []string{
		"text = 'x'\nlist = ['a']\nnumbers = [1]\ntable = { a = 'b' }\n[any]\nx = [1, { y = 2026-11-23 }]\n",
		"share = 1\ncount = 300\nyes = true\nmode = 'enforce'\ntarget = 'previous'\nwait = '5m'\njoin.metric = 'm'\nsome_file = 'x'\n",
		"soon = 1\nother = 2\nunknown = 3\npassword = 'x'\n[[text]]\n[[text.list]]\n",
		"\xef\xbb\xbftext = \"\"\"\\\n  a\\u00e4\"\"\"\r\n", "a = [[[[[", "[a]\n[a]\n", "text = \"\xff\"", "a.b.c.d = {e.f = [{g = 1}]}",
	} {
		f.Add([]byte(seed), 3, 2)
	}
	f.Fuzz(func(t *testing.T, data []byte, offset, length int) {
		file, ok := ParseTOMLFileContent("f.toml", data)
		if ok {
			root, into := file.RootTable(), testOptionsOfEveryType{}
			root.Decode(&into)
			for _, key := range root.Keys() {
				root.AddJoinedErrors(&rules.ConfigKeyError{Key: key, Err: errors.New("x"), InvalidValueOffset: offset, InvalidPartLength: length})
			}
			for _, table := range root.TableArray("list") {
				table.Decode(&testOptionsOfEveryType{})
			}
		}
		lines := 1 + strings.Count(string(data), "\n")
		for _, p := range file.Problems {
			if p.Message == "" || p.Line < 0 || p.Line > lines || p.Line > 0 && p.Column < 1 {
				t.Errorf("%+v", p)
			}
		}
		if !ok && !file.Problems.HasErrors() {
			t.Error("refused without an error")
		}
	})
}
