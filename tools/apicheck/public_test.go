package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"testing"
)

func TestInternalTypeIsPublicIfAnExportedNameLeadsToIt(t *testing.T) {
	r := release{positions: token.NewFileSet(), files: map[string][]*ast.File{}, checked: map[string]*types.Package{}}
	for name, source := range map[string]string{
		"m/api": `package api; import "m/internal/in"; type Alias = in.Aliased; var private in.Unused`,
		"m/internal/in": `package in
			type Aliased struct { Fields map[string][]*Field; hidden Hidden; Next *Aliased }
			func (Field) Get() Result
			type (Field int; Result int; Hidden int; Unused int)`,
	} {
		file, err := parser.ParseFile(r.positions, name, source, 0)
		if err != nil {
			t.Fatal(err)
		}
		r.files[name] = []*ast.File{file}
	}
	public := publicTypes{}
	for name := range r.files {
		public.addPackage(r.check(name))
	}
	for name, want := range map[string]bool{"Aliased": true, "Field": true, "Result": true, "Hidden": false, "Unused": false} {
		if got := public[r.check("m/internal/in").Scope().Lookup(name)]; got != want {
			t.Errorf("%s is public: %t, want %t", name, got, want)
		}
	}
}
