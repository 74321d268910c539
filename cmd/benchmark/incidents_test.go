package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestPageShowsThePublishedPetShopResults(t *testing.T) {
	published, err := readFigures("../../" + figuresPath)
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../../docs/reference/measurements.md")
	table := regexp.MustCompile(regexp.QuoteMeta(incidentsTableHead) + `(\|.*\n)+`).Find(page)
	if err != nil || table == nil {
		t.Fatalf("the page has no table: %v", err)
	}
	for _, shown := range extractFigures("petshop", "# Tools\n\n"+string(table)) {
		if !slices.ContainsFunc(published, func(f []string) bool { return slices.Equal(f, shown) }) {
			t.Errorf("docs/reference/measurements.md shows %q, which isn't in %s", shown, figuresPath)
		}
	}
}

func TestMannWhitneyGetsTheMeanToo(t *testing.T) {
	t.Parallel()
	const start, deployedAt = 1700006400, 120
	rows := []byte("time,total,errors,duration_sum\n")
	for minute := range deployedAt + 30 {
		rows = fmt.Appendf(rows, "%d,10,0,%g\n", start+60*minute, 0.2+0.5*float64(minute/deployedAt))
	}
	folder := t.TempDir()
	for name, text := range map[string][]byte{"shop.csv": rows, "incidents.csv": fmt.Appendf(nil, "time,bad,recording\n%d,yes,shop\n", start+60*deployedAt)} {
		if err := os.WriteFile(filepath.Join(folder, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var table strings.Builder
	err := compareToolsOnRecordedDeployments(folder, &table)
	for _, want := range []string{"mann-whitney | 1 of 1 | 1 |", "without the mean | 0 of 1 |", "flagger | 0 of 1 |"} {
		if !strings.Contains(table.String(), want) {
			t.Errorf("want %q, got %v and\n%s", want, err, &table)
		}
	}
}
