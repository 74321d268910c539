//go:build long

package repotest

import (
	"go/types"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// A field that a stored.go declares is one of old entries.
func TestOnlyTheReadersOfOldEntriesUseTheirFields(t *testing.T) {
	t.Parallel()
	config := &packages.Config{Dir: repositoryRoot, Mode: packages.NeedName | packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesInfo}
	loaded, err := packages.Load(config, "./...")
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatal("the code can't be loaded:", err)
	}
	uses := 0
	for _, p := range loaded {
		for name, object := range p.TypesInfo.Uses {
			field, isVariable := object.(*types.Var)
			if !isVariable || !field.IsField() || filepath.Base(p.Fset.Position(field.Pos()).Filename) != "stored.go" {
				continue
			}
			uses++
			if at := p.Fset.Position(name.Pos()); !strings.HasSuffix(at.Filename, "stored.go") {
				t.Errorf("%s uses %s, which only old entries have", at, name.Name)
			}
		}
	}
	if uses == 0 {
		t.Error("no field of old entries was found")
	}
}
