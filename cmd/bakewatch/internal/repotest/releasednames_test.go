package repotest

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

// refusedValue asks for a behavior that is gone. The changelog says what to write instead.
var refusedValue = regexp.MustCompile(`\.edition = "2026"$|^daemon\.new_rules = "(notify|shadow)"$`)

func TestReleasedCommandsAndFlagsRemain(t *testing.T) {
	have := surface{}
	have.addCommand(cli.NewRootCommand(cli.NewProgram(nil, io.Discard, io.Discard)), "")
	have.expectAllOf(t, "commands.txt")
}

func TestReleasedKeysRemain(t *testing.T) {
	plan, err := configs.PlanJSONSchema(cli.NewComponentCatalog())
	testkit.StopOn(t, err)
	daemonFile, err := configs.DaemonConfigJSONSchema(cli.NewComponentCatalog())
	testkit.StopOn(t, err)
	event, err := os.ReadFile(filepath.Join(repositoryRoot, "configs", "deployment.schema.json"))
	testkit.StopOn(t, err)
	have := surface{}
	for name, text := range map[string][]byte{"plan": plan, "daemon": daemonFile, "event": event} {
		var root keySchema
		testkit.StopOn(t, json.Unmarshal(text, &root))
		have.addKeys(name, &root, root.Defs)
	}
	presets, err := os.ReadFile(filepath.Join(repositoryRoot, "configs", "presets.toml"))
	testkit.StopOn(t, err)
	for _, m := range regexp.MustCompile(`(?m)^\[preset\.([\w-]+)`).FindAllStringSubmatch(string(presets), -1) {
		have.add("preset", m[1])
	}
	have.expectAllOf(t, "keys.txt")
}

// Many of the types aren't exported or have no name, so this reads the source.
func TestReleasedJSONFieldsAndWireNamesRemain(t *testing.T) {
	fields, literals := surface{}, surface{}
	testkit.StopOn(t, fs.WalkDir(os.DirFS(repositoryRoot), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && (entry.Name() == "testdata" || name == "tools" || len(name) > 1 && name[0] == '.') {
			return fs.SkipDir
		}
		if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(repositoryRoot, name), nil, parser.SkipObjectResolution)
		testkit.StopOn(t, err)
		fields.addJSONFields(file)
		for node := range ast.Preorder(file) {
			if literal, ok := node.(*ast.BasicLit); ok && strings.HasPrefix(name, "integrations/") {
				literals.add(literal.Value)
			}
		}
		return nil
	}))
	fields.expectAllOf(t, "json.txt")
	literals.expectAllOf(t, "wire.txt")
}

// surface is what this build offers, as lines like those of a recorded list.
type surface map[string]bool

func (s surface) add(words ...string) { s[strings.Join(words, " ")] = true }

func (s surface) expectAllOf(t *testing.T, list string) {
	t.Helper()
	for _, line := range readReleasedList(t, list) {
		if !s[line] && !refusedValue.MatchString(line) {
			t.Errorf("testdata/released/%s/%s: %q is gone; see \"What is released\" in tools/dist/RELEASING.md", lastRelease, list, line)
		}
	}
}

func (s surface) addCommand(c *cobra.Command, parent string) {
	for _, name := range append([]string{c.Name()}, c.Aliases...) {
		name = parent + name
		s.add(name)
		addFlag := func(f *pflag.Flag) {
			value := ""
			if f.NoOptDefVal == "" {
				value = " VALUE"
			}
			s.add(name, "--"+f.Name+value)
			if f.Shorthand != "" {
				s.add(name, "-"+f.Shorthand+value)
			}
		}
		c.LocalFlags().VisitAll(addFlag)
		c.InheritedFlags().VisitAll(addFlag)
		for _, sub := range c.Commands() {
			s.addCommand(sub, name+" ")
		}
	}
}

// keySchema is the part of a JSON schema that names keys, their types and their values.
type keySchema struct {
	Type                              json.RawMessage // one, or a list
	Const                             json.RawMessage
	Enum                              []json.RawMessage
	Properties                        map[string]*keySchema
	Items, AdditionalProperties, Then *keySchema
	OneOf, AnyOf                      []*keySchema
	Ref                               string                `json:"$ref"`
	Defs                              map[string]*keySchema `json:"$defs"`
}

// UnmarshalJSON also accepts the schemas true and false.
func (k *keySchema) UnmarshalJSON(text []byte) error {
	type plain keySchema
	if text[0] != '{' {
		return nil
	}
	return json.Unmarshal(text, (*plain)(k))
}

func (s surface) addKeys(key string, k *keySchema, defs map[string]*keySchema) {
	if k == nil {
		return
	}
	for _, chooser := range []string{"kind", "use"} {
		if p := k.Properties[chooser]; p != nil && p.Const != nil {
			key += fmt.Sprintf("(%s)", p.Const)
		}
	}
	for name := range strings.FieldsFuncSeq(string(k.Type), func(r rune) bool { return r < 'a' }) {
		s.add(key, name)
	}
	for _, value := range k.Enum {
		s.add(key, "=", string(value))
	}
	for name, property := range k.Properties {
		s.addKeys(key+"."+name, property, defs)
	}
	s.addKeys(key+"[]", k.Items, defs)
	s.addKeys(key+".*", k.AdditionalProperties, defs)
	for _, other := range slices.Concat(k.OneOf, k.AnyOf, []*keySchema{k.Then, defs[path.Base(k.Ref)]}) {
		s.addKeys(key, other, defs)
	}
}

func (s surface) addJSONFields(file *ast.File) {
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.KeyValueExpr: // some commands print a map
			if key, ok := n.Key.(*ast.BasicLit); ok {
				s.add(strings.Trim(key.Value, `"`))
			}
		case *ast.Field:
			if n.Tag != nil {
				tag := reflect.StructTag(strings.Trim(n.Tag.Value, "`")).Get("json")
				key, _, _ := strings.Cut(tag, ",")
				s.add(key)
			}
		}
	}
}
