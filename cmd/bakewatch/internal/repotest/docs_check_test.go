package repotest

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

// The test checks a page's own daemon's file and plan, runs its tests, and compares the output with the page.
func TestDocsShowTheOutputOfCheckAndTest(t *testing.T) {
	compared := 0
	for _, p := range readGuidePages(t) {
		folder := t.TempDir()
		if err := os.CopyFS(folder, os.DirFS(filepath.Join(repositoryRoot, "docs", "example"))); err != nil { // as the reader has its scripts
			t.Fatal(err)
		}
		for _, block := range p.Blocks {
			first, shown, _ := strings.Cut(block.Text, "\n")
			switch _, args, _ := strings.Cut(first, "bakewatch "); {
			case block.Info == "plantest":
				testkit.WriteFile(t, filepath.Join(folder, "plans", "checkout.plantest"), block.Text)
				runCommandInFolder(t, folder, []string{"test"})
			case block.Info == "toml daemon":
				testkit.WriteFile(t, filepath.Join(folder, cli.DefaultDaemonConfigFile), block.Text)
			case block.Info == "toml plan":
				path := filepath.Join(folder, "plans", "checkout.toml")
				if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
					t.Fatal(err)
				}
				testkit.WriteFile(t, path, block.Text)
			case block.Info == "console" && strings.HasPrefix(args, "check ") && strings.Contains(args, "--live"):
				t.Errorf("%s: this would query the example's hosts; show the command as sh, and its output as text", p.LocationOfLine(block.StartLine))
			case block.Info == "console" && (strings.HasPrefix(args, "check ") || args == "test") && shown != "":
				compared++
				compareOrUpdateBlock(t, p, block, shown, runCommandInFolder(t, folder, strings.Fields(args)))
			}
		}
	}
	if compared == 0 {
		t.Error("no page shows the output of check")
	}
}

func runCommandInFolder(t *testing.T, folder string, args []string) string {
	t.Helper()
	back, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(folder)
	defer t.Chdir(back)
	return runCommand(t, args...)
}

// runCommand returns the output of a command that must succeed.
func runCommand(t *testing.T, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	if code := cli.Run(context.Background(), args, strings.NewReader(""), &out, &out); code != 0 {
		t.Errorf("exit %d: %s", code, &out)
	}
	return out.String()
}

func compareOrUpdateBlock(t *testing.T, p manual.Page, block manual.Block, shown, got string) {
	t.Helper()
	switch {
	case shown == got:
	case !*shouldUpdateGeneratedFiles:
		t.Errorf("%s: the page shows\n%s\ngot\n%s\nupdate it with go test ./cmd/bakewatch/internal/repotest -run Docs -update", p.LocationOfLine(block.StartLine), shown, got)
	default:
		text, err := os.ReadFile(p.Path)
		if err != nil {
			t.Fatal(err)
		}
		testkit.WriteFile(t, p.Path, strings.Replace(string(text), shown, got, 1))
	}
}
