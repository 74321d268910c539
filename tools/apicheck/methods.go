package main

import (
	"fmt"
	"go/types"
)

// largestTypes hold the state machine, so every feature tends to add methods to them.
var largestTypes = []string{"Lane", "Ledger", "Watch"}

// listMethods returns a line with the count for each of largestTypes, and a line for each method that it declares.
func listMethods(watcher *types.Package) ([]string, error) {
	var lines []string
	for _, name := range largestTypes {
		object := watcher.Scope().Lookup(name)
		if object == nil {
			return nil, fmt.Errorf("package watcher has no type %s, whose methods tools/%s lists", name, methodList.file)
		}
		named := types.Unalias(object.Type()).(*types.Named)
		lines = append(lines, fmt.Sprintf("%s (%d methods)", name, named.NumMethods()))
		for method := range named.Methods() {
			lines = append(lines, name+"."+method.Name())
		}
	}
	return lines, nil
}
