//go:build long

package repotest

import (
	"go/ast"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

var fieldsWrittenFromHistory = []string{
	"LiveVersion", "ReplacedVersion", "LiveMismatch", "ServedVersion", "IsLiveVersionUnwatched", "UnannouncedVersions", "HealthyVersions", "ManuallyRevertedVersions",
}

// usersOfReleasedFields decide nothing with them.
var usersOfReleasedFields = map[string]string{
	"watcher/releasedfields.go":                "writes them, and reads an older build's ledger",
	"watcher/loop/internal/lanes/snapshots.go": "copies them into views",
	"watcher/loop/internal/desk/findwatch.go":  "copies one into a view",
	"watcher/watchertest/rollbacks.go":         "compares them with the views",
	"watcher/simulation/simulation.go":         "makes up a ledger",
}

func TestOnlyTheHistorySaysWhatServed(t *testing.T) {
	t.Parallel()
	root, err := filepath.Abs(repositoryRoot)
	if err != nil {
		t.Fatal(err)
	}
	config := &packages.Config{Dir: root, Mode: packages.NeedName | packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesInfo}
	loaded, err := packages.Load(config, "./watcher/...", "./integrations/...", "./cmd/bakewatch/...", "./cmd/internal/...")
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatal("the code can't be loaded:", err)
	}
	users := map[string]bool{}
	for _, p := range loaded {
		for expr, selection := range p.TypesInfo.Selections {
			if !isReleasedFieldOfLedger(expr, selection) {
				continue
			}
			at := p.Fset.Position(expr.Pos())
			file := filepath.ToSlash(strings.TrimPrefix(at.Filename, root))[1:]
			users[file] = true
			if usersOfReleasedFields[file] == "" {
				t.Errorf("%s uses Ledger.%s: ask Ledger.History instead", at, expr.Sel.Name)
			}
		}
	}
	for file := range usersOfReleasedFields {
		if !users[file] {
			t.Errorf("%s uses none of the fields: remove it from the list", file)
		}
	}
}

func isReleasedFieldOfLedger(expr *ast.SelectorExpr, s *types.Selection) bool {
	if s.Kind() != types.FieldVal || !slices.Contains(fieldsWrittenFromHistory, expr.Sel.Name) {
		return false
	}
	ledger := s.Obj().Pkg().Scope().Lookup("Ledger")
	if ledger == nil {
		return false
	}
	fields, isStruct := ledger.Type().Underlying().(*types.Struct)
	return isStruct && slices.ContainsFunc(slices.Collect(fields.Fields()), func(f *types.Var) bool { return f == s.Obj() })
}
