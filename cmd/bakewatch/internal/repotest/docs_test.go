package repotest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

const repositoryRoot = "../../../.."

// readGuidePages returns the manual, with its examples as complete files.
func readGuidePages(t *testing.T) []manual.Page {
	t.Helper()
	pages := slices.DeleteFunc(manual.ReadPages(t, repositoryRoot), func(p manual.Page) bool {
		name := strings.TrimPrefix(p.Path, repositoryRoot+"/")
		hasFragments := strings.HasPrefix(name, "docs/rule-kinds/") || strings.HasPrefix(name, "docs/integrations/") // their packages test them
		isGuide := name == "README.md" || strings.HasPrefix(name, "docs/")
		return hasFragments || !isGuide
	})
	quickStart := pages[slices.IndexFunc(pages, func(p manual.Page) bool { return filepath.Base(p.Path) == "getting-started.md" })]
	for i, page := range pages {
		pages[i].Blocks = completeExamples(t, page, quickStart)
	}
	return pages
}

func TestDocsHaveValidConfigs(t *testing.T) {
	checked := 0
	for _, p := range readGuidePages(t) {
		daemon := filepath.Join(repositoryRoot, "configs", cli.DefaultDaemonConfigFile)
		for i, block := range p.Blocks {
			file := filepath.Join(t.TempDir(), cli.DefaultDaemonConfigFile)
			switch block.Info {

			case "toml daemon":
				testkit.WriteFile(t, file, block.Text)
				daemon = file
				if _, problems := configs.LoadDaemonConfig(file, cli.NewComponentCatalog()); len(problems) > 0 {
					t.Errorf("%s: %v", p.LocationOfLine(block.StartLine), problems)
				}
			case "toml plan":
				plan := filepath.Join(filepath.Dir(file), fmt.Sprintf("plan-%d.toml", i))
				testkit.WriteFile(t, plan, block.Text)
				loaded, _ := configs.LoadDaemonConfig(daemon, cli.NewComponentCatalog())
				if plans, problems := configs.LoadAndCheckPlanFiles([]string{plan}, loaded, cli.NewComponentCatalog()); len(problems) > 0 || len(plans) != 1 {
					t.Errorf("%s: %v", p.LocationOfLine(block.StartLine), problems)
				}
			default:
				if strings.HasPrefix(block.Info, "toml") {
					t.Errorf("%s: begin the block with ```toml plan or ```toml daemon", p.LocationOfLine(block.StartLine))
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

var (
	markdownLinkPattern    = regexp.MustCompile(`\]\(([^)\s]*)\)`)
	markdownHeadingPattern = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	nonSlugCharsPattern    = regexp.MustCompile(`[^\p{L}\p{N}\- _]`)
)

func TestDocsHaveValidLinks(t *testing.T) {
	anchors := map[string][]string{}
	for _, p := range manual.ReadPages(t, repositoryRoot) {
		for _, found := range markdownHeadingPattern.FindAllStringSubmatch(p.Prose, -1) {
			slug := strings.ReplaceAll(nonSlugCharsPattern.ReplaceAllString(strings.ToLower(found[1]), ""), " ", "-")
			anchors[filepath.Clean(p.Path)] = append(anchors[filepath.Clean(p.Path)], slug)
		}
	}
	for _, p := range manual.ReadPages(t, repositoryRoot) {
		for _, found := range markdownLinkPattern.FindAllStringSubmatch(p.Prose, -1) {
			target, anchor, _ := strings.Cut(found[1], "#")
			if strings.Contains(target, "://") {
				continue
			}
			path := filepath.Clean(p.Path)
			if target != "" {
				path = filepath.Join(filepath.Dir(p.Path), target)
			}
			if !testkit.Exists(path) {
				t.Errorf("%s: %s doesn't exist", p.Path, target)
			} else if anchor != "" && !slices.Contains(anchors[path], anchor) {
				t.Errorf("%s: %s has no heading #%s", p.Path, path, anchor)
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
	for _, p := range manual.ReadPages(t, repositoryRoot) {
		for _, block := range p.Blocks {
			for _, line := range findCommandLinesInCodeBlock(block) {
				for _, args := range findBakewatchCommandArgsInLine(line) {
					checked++
					if err := checkCommandAndFlagsExist(args); err != nil {
						t.Errorf("%s: bakewatch %s: %v", p.LocationOfLine(block.StartLine), strings.Join(args, " "), err)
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
func findCommandLinesInCodeBlock(block manual.Block) []string {
	var typed []string
	text := strings.ReplaceAll(block.Text, "\\\n", " ")
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		prompted, prompt := strings.CutPrefix(line, "$ ")
		switch {
		case block.Info == "console" && prompt:
			typed = append(typed, prompted)
		case block.Info == "sh":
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
	root := cli.NewRootCommand(cli.NewProgram(strings.NewReader(""), &out, &out))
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
	root := cli.NewRootCommand(cli.NewProgram(nil, nil, nil))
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

func TestSecurityPageHasTheTestedSigningExample(t *testing.T) {
	page, err := os.ReadFile(repositoryRoot + "/docs/reference/security.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"key.nk", "body.json", "text", "headers"} {
		part, err := os.ReadFile(filepath.Join(repositoryRoot, "integrations", "nats", "signing", "testdata", "example", name))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(page), strings.TrimSpace(string(part))) {
			t.Errorf("docs/reference/security.md lacks %s of the example:\n%s", name, part)
		}
	}
}
