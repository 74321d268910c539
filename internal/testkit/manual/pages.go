// Package manual reads the Markdown pages and the CI templates of this repository, so that tests can try what they show.
package manual

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Page is a Markdown file.
type Page struct {
	Path   string
	Prose  string // without the code blocks
	Blocks []Block
}

// Block is a fenced block of code.
type Block struct {
	StartLine int
	Info      string // such as "toml plan"
	Text      string
}

// LocationOfLine returns FILE:LINE.
func (p Page) LocationOfLine(line int) string {
	return fmt.Sprintf("%s:%d", p.Path, line)
}

// ReadPages returns all pages below the root of the repository.
func ReadPages(t *testing.T, root string) []Page {
	t.Helper()
	var found []Page
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "testdata", "tools"}, entry.Name()):
			return fs.SkipDir
		case filepath.Ext(path) != ".md":
			return nil
		}
		text, err := os.ReadFile(path)
		found = append(found, ParsePage(path, string(text)))
		return err
	})
	if err != nil || len(found) < 15 {
		t.Fatalf("%d pages: %v", len(found), err)
	}
	return found
}

// ParsePage separates code blocks from prose. Blocks in lists may be indented.
func ParsePage(path, text string) Page {
	p := Page{Path: path}
	var block *Block
	for i, line := range strings.Split(text, "\n") {
		info, fence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case fence && block == nil:
			block = &Block{StartLine: i + 1, Info: info}
		case fence:
			p.Blocks = append(p.Blocks, *block)
			block = nil
		case block != nil:
			block.Text += line + "\n"
		default:
			p.Prose += line + "\n"
		}
	}
	return p
}
