package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/configs"
)

const repositoryRoot = "../.."

type testedMarkdownPage struct {
	filePath   string
	proseText  string // without the code blocks
	codeBlocks []codeBlock
}

type codeBlock struct {
	startLine  int
	infoString string // such as "toml plan"
	blockText  string
}

func (p testedMarkdownPage) locationOfLine(line int) string {
	return fmt.Sprintf("%s:%d", p.filePath, line)
}

func readMarkdownPages(t *testing.T) []testedMarkdownPage {
	t.Helper()
	var found []testedMarkdownPage
	err := filepath.WalkDir(repositoryRoot, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "testdata", "tools"}, entry.Name()):
			return fs.SkipDir
		case filepath.Ext(path) != ".md":
			return nil
		}
		text, err := os.ReadFile(path)
		found = append(found, parseMarkdownPage(path, string(text)))
		return err
	})
	if err != nil || len(found) < 15 {
		t.Fatalf("%d pages: %v", len(found), err)
	}
	return found
}

// parseMarkdownPage separates code blocks from prose. Blocks in lists may be indented.
func parseMarkdownPage(path, text string) testedMarkdownPage {
	p := testedMarkdownPage{filePath: path}
	var block *codeBlock
	for i, line := range strings.Split(text, "\n") {
		info, fence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case fence && block == nil:
			block = &codeBlock{startLine: i + 1, infoString: info}
		case fence:
			p.codeBlocks = append(p.codeBlocks, *block)
			block = nil
		case block != nil:
			block.blockText += line + "\n"
		default:
			p.proseText += line + "\n"
		}
	}
	return p
}

// readGuidePages returns the manual, with its examples as complete files.
func readGuidePages(t *testing.T) []testedMarkdownPage {
	t.Helper()
	pages := slices.DeleteFunc(readMarkdownPages(t), func(p testedMarkdownPage) bool {
		return p.filePath != repositoryRoot+"/README.md" && !strings.HasPrefix(p.filePath, repositoryRoot+"/docs/")
	})
	quickStart := pages[slices.IndexFunc(pages, func(p testedMarkdownPage) bool { return filepath.Base(p.filePath) == "getting-started.md" })]
	for i, page := range pages {
		pages[i].codeBlocks = completeExamples(t, page, quickStart)
	}
	return pages
}

func TestDocsHaveValidConfigs(t *testing.T) {
	checked := 0
	for _, p := range readGuidePages(t) {
		daemon := filepath.Join(repositoryRoot, "configs", defaultDaemonConfigFile)
		for i, block := range p.codeBlocks {
			file := filepath.Join(t.TempDir(), defaultDaemonConfigFile)
			switch block.infoString {

			case "toml daemon":
				writeTestFile(t, file, block.blockText)
				daemon = file
				if _, problems := configs.LoadDaemonConfig(file, newComponentCatalog()); len(problems) > 0 {
					t.Errorf("%s: %v", p.locationOfLine(block.startLine), problems)
				}
			case "toml plan":
				plan := filepath.Join(filepath.Dir(file), fmt.Sprintf("plan-%d.toml", i))
				writeTestFile(t, plan, block.blockText)
				loaded, _ := configs.LoadDaemonConfig(daemon, newComponentCatalog())
				if plans, problems := configs.LoadAndCheckPlanFiles([]string{plan}, loaded, newComponentCatalog()); len(problems) > 0 || len(plans) != 1 {
					t.Errorf("%s: %v", p.locationOfLine(block.startLine), problems)
				}
			default:
				if strings.HasPrefix(block.infoString, "toml") {
					t.Errorf("%s: begin the block with ```toml plan or ```toml daemon", p.locationOfLine(block.startLine))
				}
				continue
			}
			checked++
		}
	}
	if checked < 8 {
		t.Errorf("found only %d files", checked)
	}
}

func writeTestFile(t testing.TB, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

var (
	markdownLinkPattern    = regexp.MustCompile(`\]\(([^)\s]*)\)`)
	markdownHeadingPattern = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	nonSlugCharsPattern    = regexp.MustCompile(`[^\p{L}\p{N}\- _]`)
)

func TestDocsHaveValidLinks(t *testing.T) {
	anchors := map[string][]string{}
	for _, p := range readMarkdownPages(t) {
		for _, found := range markdownHeadingPattern.FindAllStringSubmatch(p.proseText, -1) {
			slug := strings.ReplaceAll(nonSlugCharsPattern.ReplaceAllString(strings.ToLower(found[1]), ""), " ", "-")
			anchors[filepath.Clean(p.filePath)] = append(anchors[filepath.Clean(p.filePath)], slug)
		}
	}
	for _, p := range readMarkdownPages(t) {
		for _, found := range markdownLinkPattern.FindAllStringSubmatch(p.proseText, -1) {
			target, anchor, _ := strings.Cut(found[1], "#")
			if strings.Contains(target, "://") {
				continue
			}
			path := filepath.Clean(p.filePath)
			if target != "" {
				path = filepath.Join(filepath.Dir(p.filePath), target)
			}
			if !fileExists(path) {
				t.Errorf("%s: %s doesn't exist", p.filePath, target)
			} else if anchor != "" && !slices.Contains(anchors[path], anchor) {
				t.Errorf("%s: %s has no heading #%s", p.filePath, path, anchor)
			}
		}
	}
}

var (
	shellWordPattern        = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|[^\s"'])+`)
	commandSeparatorPattern = regexp.MustCompile(`\|\||&&|[|;&()]|\d?>`) // between commands
)

func TestDocsHaveValidCommands(t *testing.T) {
	checked := 0
	for _, p := range readMarkdownPages(t) {
		for _, block := range p.codeBlocks {
			for _, line := range findCommandLinesInCodeBlock(block) {
				for _, args := range findBakewatchCommandArgsInLine(line) {
					checked++
					if err := checkCommandAndFlagsExist(args); err != nil {
						t.Errorf("%s: bakewatch %s: %v", p.locationOfLine(block.startLine), strings.Join(args, " "), err)
					}
				}
			}
		}
	}
	if checked < 30 {
		t.Errorf("found only %d commands", checked)
	}
}

// findCommandLinesInCodeBlock returns the lines of a block that people would type.
func findCommandLinesInCodeBlock(block codeBlock) []string {
	var typed []string
	text := strings.ReplaceAll(block.blockText, "\\\n", " ")
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		prompted, prompt := strings.CutPrefix(line, "$ ")
		switch {
		case block.infoString == "console" && prompt:
			typed = append(typed, prompted)
		case block.infoString == "sh":
			typed = append(typed, line)
		}
	}
	return typed
}

// findBakewatchCommandArgsInLine returns the arguments of each bakewatch command of a line.
func findBakewatchCommandArgsInLine(line string) [][]string {
	line, _, _ = strings.Cut(line, " #")
	var found [][]string
	for _, part := range commandSeparatorPattern.Split(line, -1) {
		words := shellWordPattern.FindAllString(part, -1)
		at := slices.IndexFunc(words, func(w string) bool { return w == "bakewatch" || strings.HasSuffix(w, "/bakewatch") })
		first := at == 0 || at == 1 && strings.Contains(words[0], "=")
		switch {
		case at > 1 && words[at-2] == "go" && words[at-1] == "run", first:
			found = append(found, words[at+1:])
		case strings.HasPrefix(part, "docker exec"):
			found = append(found, words[slices.Index(words, "/usr/bin/bakewatch")+1:])
		}
	}
	return found
}

// checkCommandAndFlagsExist checks that the command and its flags exist.
func checkCommandAndFlagsExist(args []string) error {
	var out bytes.Buffer
	root := newRootCommand(newCLIProgram(strings.NewReader(""), &out, &out))
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	command, rest, err := root.Find(args)
	switch {
	case err != nil:
		return err
	case command == root:
		return errors.New("no command")
	case command.HasSubCommands():
		return fmt.Errorf("%s needs a subcommand", command.Name())
	}
	return command.ParseFlags(rest)
}

func TestCommandsPageIsComplete(t *testing.T) {
	text, err := os.ReadFile(repositoryRoot + "/docs/reference/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	root := newRootCommand(newCLIProgram(nil, nil, nil))
	root.InitDefaultCompletionCmd()
	var missing func(command *cobra.Command)
	missing = func(command *cobra.Command) {
		for _, c := range command.Commands() {
			name := strings.TrimPrefix(c.CommandPath(), "bakewatch ")
			if c.IsAvailableCommand() && !c.HasSubCommands() && !strings.HasPrefix(name, "completion ") && !strings.Contains(string(text), "`"+name) {
				t.Errorf("docs/reference/commands.md lacks %s", name)
			}
			missing(c)
		}
	}
	missing(root)
}
