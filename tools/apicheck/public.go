package main

import (
	"go/types"
	"slices"
	"strings"
)

// publicTypes are the types that other programs can use. An internal type is among them if an exported alias,
// field, parameter or result leads to it.
type publicTypes map[types.Object]bool

func isInternal(importPath string) bool { return strings.Contains(importPath, "/internal/") }

func (p publicTypes) addPackage(pkg *types.Package) {
	if isInternal(pkg.Path()) {
		return
	}
	for _, name := range pkg.Scope().Names() {
		p.addIfExported(pkg.Scope().Lookup(name))
	}
}

func (p publicTypes) addIfExported(object types.Object) {
	if object.Exported() {
		p.add(object.Type())
	}
}

func (p publicTypes) add(t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		p.addNamed(t)
	case *types.Struct:
		for field := range t.Fields() {
			if field.Exported() || field.Embedded() {
				p.add(field.Type())
			}
		}
	case *types.Interface:
		for method := range t.Methods() {
			p.addIfExported(method)
		}
	case *types.Signature:
		p.add(t.Params())
		p.add(t.Results())
	case *types.Tuple:
		for variable := range t.Variables() {
			p.add(variable.Type())
		}
	case *types.Map:
		p.add(t.Key())
		p.add(t.Elem())
	case interface{ Elem() types.Type }: // pointers, slices, arrays and channels
		p.add(t.Elem())
	}
}

func (p publicTypes) addNamed(t *types.Named) {
	for argument := range t.TypeArgs().Types() {
		p.add(argument)
	}
	if p[t.Obj()] {
		return
	}
	p[t.Obj()] = true
	p.add(t.Underlying())
	for method := range t.Methods() {
		p.addIfExported(method)
	}
}

// listInternal returns the module's internal types among them, as FOLDER.NAME.
func (p publicTypes) listInternal(module string) []string {
	var names []string
	for object := range p {
		if object.Pkg() == nil { // error
			continue
		}
		folder, isOurs := strings.CutPrefix(object.Pkg().Path(), module)
		if isOurs && isInternal(object.Pkg().Path()) {
			names = append(names, folder+"."+object.Name())
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
