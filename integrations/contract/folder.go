package contract

import (
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"

	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/rules"
)

// checkIntegrationFolder checks the options, the README and the example of the integration whose tests are running.
func checkIntegrationFolder(t *testing.T, table string, kind rules.ComponentKind) {
	t.Helper()
	checkOptionTags(t, reflect.TypeOf(kind.NewDefaultOptions()).Elem())
	if kind.NewRollbackOptions != nil {
		checkOptionTags(t, reflect.TypeOf(kind.NewRollbackOptions()).Elem())
	}
	if checkAndCountExampleTables(t, "example.toml", table, kind, readFile(t, "example.toml")) == 0 {
		t.Errorf("example.toml has no [%s.NAME] of kind %q", table, kind.Name)
	}
	readme := readPage(t)
	if !strings.Contains(readme, "\n## Permissions") {
		t.Error(`README.md needs a section "## Permissions"`)
	}
	examples := 0
	for _, block := range tomlBlockPattern.FindAllStringSubmatch(readme, -1) {
		examples += checkAndCountExampleTables(t, "README.md", table, kind, block[1])
	}
	if examples == 0 {
		t.Errorf("README.md has no example of a [%s.NAME] of kind %q", table, kind.Name)
	}
}

var tomlBlockPattern = regexp.MustCompile("(?s)```toml\n(.*?)```")

var pageLinkPattern = regexp.MustCompile(`\A[^\n]*\]\((\.\./[^)#]+\.md)\)[^\n]*\n\z`)

// readPage returns the folder's README. If that is one line with a link to a page of the manual, it returns that page.
func readPage(t *testing.T) string {
	t.Helper()
	readme := readFile(t, "README.md")
	if link := pageLinkPattern.FindStringSubmatch(readme); link != nil {
		return readFile(t, link[1])
	}
	return readme
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// decodedExampleTOML has the parts of bakewatch.toml and of a plan that examples use.
type decodedExampleTOML struct {
	Executor map[string]toml.Primitive
	Channel  map[string]toml.Primitive
	Rollback []struct{ With map[string]any }
}

// checkAndCountExampleTables reads an example like the daemon, and returns how many tables of the kind it has.
func checkAndCountExampleTables(t *testing.T, path, table string, kind rules.ComponentKind, text string) int {
	t.Helper()
	var file decodedExampleTOML
	meta, err := toml.Decode(text, &file)
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	found := 0
	for name, body := range map[string]map[string]toml.Primitive{"executor": file.Executor, "channel": file.Channel}[table] {
		var common struct{ Use string }
		if err := meta.PrimitiveDecode(body, &common); err != nil || common.Use != kind.Name {
			continue
		}
		found++
		options := kind.NewDefaultOptions()
		if err := meta.PrimitiveDecode(body, options); err != nil {
			t.Errorf("%s: [%s.%s]: %v", path, table, name, err)
		}
		if err := options.Check(); err != nil {
			t.Errorf("%s: [%s.%s]: %v", path, table, name, err)
		}
		for _, key := range meta.Undecoded() {
			if len(key) > 2 && key[0] == table && key[1] == name {
				t.Errorf("%s: no such option: %s", path, key)
			}
		}
	}
	for _, rollback := range file.Rollback {
		if kind.NewRollbackOptions == nil || table != "executor" {
			break
		}
		if err := outbound.DecodeAndCheckRollbackOptions(rollback.With, kind.NewRollbackOptions()); err != nil {
			t.Errorf("%s: [[rollback]]: %v", path, err)
		}
	}
	return found
}

// checkOptionTags checks that every option has the same name in TOML and JSON, and documentation.
func checkOptionTags(t *testing.T, options reflect.Type) {
	t.Helper()
	for i := range options.NumField() {
		field := options.Field(i)
		if !field.IsExported() {
			continue
		}
		if field.Anonymous {
			checkOptionTags(t, field.Type)
			continue
		}
		inTOML, inJSON := field.Tag.Get("toml"), strings.Split(field.Tag.Get("json"), ",")[0]
		if inTOML == "" || inTOML != inJSON || field.Tag.Get("doc") == "" {
			t.Errorf("%s.%s: toml %q, json %q, doc %q", options, field.Name, inTOML, inJSON, field.Tag.Get("doc"))
		}
		if inner := field.Type; inner.Kind() == reflect.Pointer && inner.Elem().Kind() == reflect.Struct {
			checkOptionTags(t, inner.Elem())
		}
	}
}
