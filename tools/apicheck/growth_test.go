package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestGrowthFailsUntilItIsListed(t *testing.T) {
	root := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		path := filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if err != nil {
			t.Fatal(err)
		}
		err = os.WriteFile(path, []byte(text), 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	expectThenUpdate := func(want string) {
		t.Helper()
		if err := checkGrowth(root, false); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		for _, shouldUpdate := range []bool{true, false} {
			err := checkGrowth(root, shouldUpdate)
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	write("go.mod", "module "+strings.TrimSuffix(module, "/"))
	write(packageList.file, "")
	write(exposedList.file, "")
	write(methodList.file, "")
	t.Chdir(root)

	write("internal/in/in.go", "package in; type Secret int")
	expectThenUpdate("packages.txt lacks internal/in")

	const api = `package api; import "` + module + `internal/in"; `
	write("api/api.go", api+"type Open struct{ secret in.Secret }")
	expectThenUpdate("packages.txt lacks api")
	write("api/api.go", api+"type Open struct{ Secret in.Secret }")
	expectThenUpdate("exposed.txt lacks internal/in.Secret")
	write("api/api.go", "package api")
	expectThenUpdate("has internal/in.Secret, which is gone")

	const watcher = "package watcher; type Lane struct{ Ledger }; type Ledger struct{}; type Watch struct{}; "
	write("watcher/lane.go", watcher+"func (Ledger) Add() {}")
	expectThenUpdate("methods.txt lacks Ledger.Add")
	write("watcher/lane_test.go", "package watcher; func (Lane) helpTests() {}")
	write("watcher/open.go", "package watcher; func (*Lane) open() {}; func (Lane) Close() {}")
	expectThenUpdate("methods.txt lacks Lane (2 methods)")
	write("watcher/open.go", "package watcher; func (*Lane) reopen() {}; func (Lane) Close() {}")
	expectThenUpdate("has Lane.open, which is gone")
}
