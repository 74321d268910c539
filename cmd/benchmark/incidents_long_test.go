//go:build long

package main

import (
	"bytes"
	"os"
	"os/exec"
	"slices"
	"testing"
)

// The data set isn't part of this repository, but its results are.
func TestPublishedPetShopResultsAreCurrent(t *testing.T) {
	const data = "../../../shared/data/petshop"
	if _, err := os.Stat(data); err != nil {
		t.Skip("the PetShop data set is not here")
	}
	folder := t.TempDir()
	if output, err := exec.Command("go", "run", "./petshop", data, folder).CombinedOutput(); err != nil {
		t.Fatalf("convert the data set: %v\n%s", err, output)
	}
	var table bytes.Buffer
	if err := compareToolsOnRecordedDeployments(folder, &table); err != nil {
		t.Fatal(err)
	}
	report := "# Tools\n\n" + table.String()
	if *shouldUpdateReport {
		if err := replaceFigures("../../"+figuresPath, "petshop", report); err != nil {
			t.Fatal(err)
		}
	}
	published, err := readFigures("../../" + figuresPath)
	published = slices.DeleteFunc(published, func(f []string) bool { return f[0] != "petshop" })
	if err != nil || !slices.EqualFunc(published, extractFigures("petshop", report), slices.Equal) {
		t.Errorf("%s has %q, %v\nwant\n%s\nTo update it: go test ./cmd/benchmark -run PetShop -update", figuresPath, published, err, &table)
	}
}
