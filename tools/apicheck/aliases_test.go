package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"testing"
)

func TestTypeThatReplacesItsAliasKeepsItsMethods(t *testing.T) {
	parse := func(sources map[string]string) *release {
		r := &release{positions: token.NewFileSet(), files: map[string][]*ast.File{}, checked: map[string]*types.Package{}}
		for name, source := range sources {
			file, err := parser.ParseFile(r.positions, name, source, 0)
			if err != nil {
				t.Fatal(err)
			}
			r.files[name] = []*ast.File{file}
		}
		return r
	}
	for source, wantChanges := range map[string]int{`package api; type T struct{}; func (T) Get()`: 0, `package api; type T struct{}`: 1} {
		r := parse(map[string]string{
			"m/api":         `package api; import "m/internal/in"; type T = in.T`,
			"m/internal/in": `package in; type T struct{}; func (T) Get()`,
		})
		r.today = map[string]*types.Package{"m/api": parse(map[string]string{"m/api": source}).check("m/api")}
		r.followAliases("m/api")
		if changes := r.compare("m/api"); len(changes) != wantChanges {
			t.Errorf("%s: got %v, want %d changes", source, changes, wantChanges)
		}
	}
}
