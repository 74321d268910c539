package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The test checks a page's own daemon's file and plan, runs its tests, and compares the output with the page.
func TestDocsShowTheOutputOfCheckAndTest(t *testing.T) {
	compared := 0
	for _, p := range readGuidePages(t) {
		folder := t.TempDir()
		if err := os.CopyFS(folder, os.DirFS(filepath.Join(repositoryRoot, "docs", "example"))); err != nil { // as the reader has its scripts
			t.Fatal(err)
		}
		for _, block := range p.codeBlocks {
			first, shown, _ := strings.Cut(block.blockText, "\n")
			switch _, args, _ := strings.Cut(first, "bakewatch "); {
			case block.infoString == "plantest":
				writeTestFile(t, filepath.Join(folder, "plans", "checkout.plantest"), block.blockText)
				runCommandInFolder(t, folder, []string{"test"})
			case block.infoString == "toml daemon":
				writeTestFile(t, filepath.Join(folder, defaultDaemonConfigFile), block.blockText)
			case block.infoString == "toml plan":
				path := filepath.Join(folder, "plans", "checkout.toml")
				if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
					t.Fatal(err)
				}
				writeTestFile(t, path, block.blockText)
			case block.infoString == "console" && strings.HasPrefix(args, "check ") && strings.Contains(args, "--live"):
				t.Errorf("%s: this would query the example's hosts; show the command as sh, and its output as text", p.locationOfLine(block.startLine))
			case block.infoString == "console" && (strings.HasPrefix(args, "check ") || args == "test") && shown != "":
				compared++
				p.compareOrUpdateBlock(t, block, shown, runCommandInFolder(t, folder, strings.Fields(args)))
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
	var out bytes.Buffer
	if code := runProgram(context.Background(), args, strings.NewReader(""), &out, &out); code != 0 {
		t.Errorf("exit %d: %s", code, &out)
	}
	return out.String()
}

func (p testedMarkdownPage) compareOrUpdateBlock(t *testing.T, block codeBlock, shown, got string) {
	t.Helper()
	switch {
	case shown == got:
	case !*shouldUpdateGeneratedFiles:
		t.Errorf("%s: the page shows\n%s\ngot\n%s\nupdate it with go test ./cmd/bakewatch -run Docs -update", p.locationOfLine(block.startLine), shown, got)
	default:
		text, err := os.ReadFile(p.filePath)
		if err != nil {
			t.Fatal(err)
		}
		writeTestFile(t, p.filePath, strings.Replace(string(text), shown, got, 1))
	}
}
