// Apicheck fails if apidiff finds an incompatible change since a release, or if the module has packages, exposed
// internal types or methods that its lists lack. Run it with make api.
//
// A release is recorded as declarations in Go. The command apidiff would need the compiler's
// export data, whose format changes with Go's version.
package main

import (
	"compress/gzip"
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/txtar"
)

// changedName finds the name that a message of apidiff begins with, as in "(*Journal).Append: removed".
var changedName = regexp.MustCompile(`\w+`)

// findChangedName takes the embedding type for a promoted method: "(*Source).Queries, method set of *Fleet: removed".
func findChangedName(message string) string {
	if _, embedding, isPromoted := strings.Cut(message, ", method set of "); isPromoted {
		message = embedding
	}
	return changedName.FindString(message)
}

func main() {
	shouldUpdate := flag.Bool("update", false, "write the lists of packages, exposed types and methods")
	flag.Parse()
	if err := run(*shouldUpdate); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(shouldUpdate bool) error {
	if shouldUpdate {
		return checkGrowth("..", true)
	}
	recordings, err := filepath.Glob("../testdata/released/*/api.txtar.gz")
	if err != nil || len(recordings) == 0 {
		return errors.New("no recorded release was found: run make api")
	}
	for _, recording := range recordings {
		err = errors.Join(err, checkRelease(recording))
	}
	return errors.Join(err, checkGrowth("..", false))
}

func checkRelease(recording string) error {
	commit := filepath.Base(filepath.Dir(recording))
	r := release{positions: token.NewFileSet(), files: map[string][]*ast.File{}, checked: map[string]*types.Package{}, today: map[string]*types.Package{}}
	if err := r.read(recording); err != nil {
		return err
	}
	if err := r.loadToday(".."); err != nil {
		return err
	}
	public := publicTypes{}
	for name := range r.files {
		r.followAliases(name)
		public.addPackage(r.check(name))
	}
	var breaks []string
	for _, name := range slices.Sorted(maps.Keys(r.files)) {
		for _, change := range r.compare(name) {
			isPublic := !isInternal(name) || public[r.check(name).Scope().Lookup(findChangedName(change.Message))]
			if isPublic && !change.Compatible {
				breaks = append(breaks, name+": "+change.Message)
			}
		}
	}
	if len(breaks) > 0 {
		return fmt.Errorf("%s\nthis breaks the Go API of %s; see \"What is released\" in tools/dist/RELEASING.md", strings.Join(breaks, "\n"), commit)
	}
	fmt.Printf("%d packages are compatible with %s\n", len(r.files), commit)
	return nil
}

// release holds the recorded packages and today's, by import path.
type release struct {
	positions      *token.FileSet
	files          map[string][]*ast.File
	imports        []string
	checked, today map[string]*types.Package
}

func (r *release) read(name string) error {
	packed, err := os.Open(name)
	if err != nil {
		return err
	}
	defer packed.Close()
	unpacked, err := gzip.NewReader(packed)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(unpacked)
	if err != nil {
		return err
	}
	for _, f := range txtar.Parse(text).Files {
		file, err := parser.ParseFile(r.positions, f.Name, f.Data, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		r.files[path.Dir(f.Name)] = append(r.files[path.Dir(f.Name)], file)
		for _, spec := range file.Imports {
			r.imports = append(r.imports, strings.Trim(spec.Path.Value, `"`))
		}
	}
	return nil
}

func (r *release) loadToday(root string) error {
	names := slices.AppendSeq(r.imports, maps.Keys(r.files))
	slices.Sort(names)
	loaded, err := packages.Load(&packages.Config{Dir: root, Mode: packages.NeedName | packages.NeedTypes}, slices.Compact(names)...)
	for _, p := range loaded {
		if len(p.Errors) == 0 {
			r.today[p.PkgPath] = p.Types
		}
	}
	return err
}

// followAliases gives a type that has moved behind an alias, or back, the same name and package on both sides.
// apidiff would call the move a break. This way it compares the fields and methods.
func (r *release) followAliases(name string) {
	today, released := r.today[name], r.check(name).Scope()
	if today == nil {
		return
	}
	for _, id := range released.Names() {
		was, _ := released.Lookup(id).(*types.TypeName)
		is, _ := today.Scope().Lookup(id).(*types.TypeName)
		switch {
		case was == nil || is == nil || was.IsAlias() == is.IsAlias():
		case is.IsAlias():
			renameToAlias(is)
		default:
			renameToAlias(was)
		}
	}
}

func renameToAlias(alias *types.TypeName) {
	if moved, ok := types.Unalias(alias.Type()).(*types.Named); ok {
		*moved.Obj() = *types.NewTypeName(alias.Pos(), alias.Pkg(), alias.Name(), moved)
	}
}

func (r *release) compare(name string) []apidiff.Change {
	if r.today[name] == nil {
		return []apidiff.Change{{Message: "removed, or doesn't compile"}}
	}
	return apidiff.Changes(r.check(name), r.today[name]).Changes
}

// check goes on after errors: function bodies are missing, and a dependency may have been dropped since.
// Where that leaves an exported name with an invalid type, apidiff reports a change.
func (r *release) check(name string) *types.Package {
	if r.checked[name] == nil {
		config := types.Config{Importer: r, IgnoreFuncBodies: true, Error: func(error) {}}
		r.checked[name], _ = config.Check(name, r.positions, r.files[name], nil)
	}
	return r.checked[name]
}

// Import implements types.Importer. Packages of other modules are today's.
func (r *release) Import(name string) (*types.Package, error) {
	switch {
	case r.files[name] != nil:
		return r.check(name), nil
	case r.today[name] != nil:
		return r.today[name], nil
	}
	return nil, errors.New("no longer a dependency")
}
