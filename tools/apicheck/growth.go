package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

const module = "github.com/bakewatch/bakewatch/"

// list is a committed file with one name on each line, so that a review sees what is added.
type list struct {
	file   string
	header string
	advice string // for a name that the file lacks
}

var (
	packageList = list{
		file:   "apicheck/packages.txt",
		header: "# Every package of the module.",
		advice: "put the code into a package that exists",
	}
	exposedList = list{
		file:   "apicheck/exposed.txt",
		header: "# Internal types that a public name leads to. Once released, they can no longer change freely.",
		advice: "keep the type out of exported fields, parameters and results",
	}
	methodList = list{
		file:   "apicheck/methods.txt",
		header: "# The methods of the largest types of package watcher, and how many each has.",
		advice: "give the job a type of its own, or a package under watcher/internal",
	}
)

func checkGrowth(root string, shouldUpdate bool) error {
	loaded, err := packages.Load(&packages.Config{Dir: root, Mode: packages.NeedName | packages.NeedTypes}, "./...")
	if err != nil {
		return err
	}
	if packages.PrintErrors(loaded) > 0 {
		return errors.New("the module doesn't compile")
	}
	var names, methods []string
	public := publicTypes{}
	for _, p := range loaded {
		names = append(names, strings.TrimPrefix(p.PkgPath, module))
		if p.Name != "main" {
			public.addPackage(p.Types)
		}
		if p.PkgPath == module+"watcher" {
			methods, err = listMethods(p.Types)
			if err != nil {
				return err
			}
		}
	}
	exposed := public.listInternal(module)
	if shouldUpdate {
		return errors.Join(packageList.write(names), exposedList.write(exposed), methodList.write(methods))
	}
	err = errors.Join(packageList.compare(names), exposedList.compare(exposed), methodList.compare(methods))
	if err == nil {
		fmt.Printf("%d packages, %d exposed internal types and the methods of %s are as listed\n", len(names), len(exposed), strings.Join(largestTypes, ", "))
	}
	return err
}

func (l list) write(names []string) error {
	lines := slices.Concat([]string{l.header}, slices.Sorted(slices.Values(names)))
	return os.WriteFile(l.file, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
}

// compare also reports names that are gone, or they would leave room for growth that no one sees.
func (l list) compare(names []string) error {
	text, err := os.ReadFile(l.file)
	if err != nil {
		return err
	}
	listed := strings.FieldsFunc(strings.TrimPrefix(string(text), l.header), func(r rune) bool { return r == '\n' })
	var problems []error
	for _, name := range names {
		if !slices.Contains(listed, name) {
			problems = append(problems, fmt.Errorf("tools/%s lacks %s: %s, or run make api-update and give the reason in your commit", l.file, name, l.advice))
		}
	}
	for _, name := range listed {
		if !slices.Contains(names, name) {
			problems = append(problems, fmt.Errorf("tools/%s has %s, which is gone: run make api-update", l.file, name))
		}
	}
	return errors.Join(problems...)
}
