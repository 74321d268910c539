package plantest

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

// FileExtension ends the name of a script.
const FileExtension = ".plantest"

// Script is a parsed file of tests.
type Script struct {
	Path  string
	Tests []*Test

	planPaths   []string // relative to the script
	setup       Test     // what stands before the first test
	sampleCount int
	seriesCount int
}

// Test is one test of a script.
type Test struct {
	Name string
	Line int

	start          time.Time // zero: that of the setup, or the default
	steps          []step
	hasExpectation bool
	looksLater     bool
}

// step is a command that is ready to run.
type step struct {
	line int
	text string
	run  stepFunc
}

type stepFunc func(*testRun) error

type scriptParser struct {
	script      *Script
	currentTest *Test
	currentLoad *loadBlock // nil: the last command wasn't load
	line        int
	errors      []error
	linesByTest map[string]int
}

const maxScriptBytes = 4 << 20

// ReadScript reads and parses a file.
func ReadScript(path string) (*Script, error) {
	text, err := userfile.ReadText(path, maxScriptBytes)
	if err != nil {
		return nil, err
	}
	return ParseScript(path, string(text))
}

// ParseScript parses a script. The error has all mistakes, one per line, each with its place.
func ParseScript(path, text string) (*Script, error) {
	p := &scriptParser{script: &Script{Path: path}, linesByTest: map[string]int{}}
	p.currentTest = &p.script.setup
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		if len(p.errors) == maxErrorsPerScript {
			break
		}
		p.line++
		p.addError(p.line, p.parseLine(line))
	}
	p.endLoadBlock()
	for _, t := range p.script.Tests {
		if !t.hasExpectation {
			p.addError(t.Line, fmt.Errorf("test %q expects nothing; add a line such as: expect outcome passed", t.Name))
		}
	}
	if len(p.script.Tests) == 0 {
		p.addError(1, errors.New("there is no test; begin one with a line such as: test a good version passes"))
	}
	return p.script, errors.Join(p.errors...)
}

const maxErrorsPerScript = 20

func (p *scriptParser) addError(line int, err error) {
	if err != nil && len(p.errors) < maxErrorsPerScript {
		p.errors = append(p.errors, fmt.Errorf("%s:%d: %w", p.script.Path, line, err))
	}
}

const quotedTextPattern = `"(?:[^"\\]|\\.)*"`

var (
	textBeforeCommentPattern = regexp.MustCompile(`^(?:` + quotedTextPattern + `|[^#])*`)
	wordPattern              = regexp.MustCompile(`(?:` + quotedTextPattern + `|\S)+`)
)

func (p *scriptParser) parseLine(line string) error {
	text := strings.TrimSpace(textBeforeCommentPattern.FindString(line))
	if text == "" {
		return nil
	}
	words := wordPattern.FindAllString(text, -1)
	command, isCommand := commandsByName[words[0]]
	if !isCommand && p.currentLoad != nil && (line[0] == ' ' || line[0] == '\t') {
		return p.parseSeries(text)
	}
	if !isCommand {
		return fmt.Errorf("unknown command %.40q; use %s, or indent a series below load", words[0], rules.JoinOr(slices.Sorted(maps.Keys(commandsByName))))
	}
	p.endLoadBlock()
	run, err := command.parse(p, words[1:])
	if errors.Is(err, errWrongArguments) {
		return fmt.Errorf("%s: write it like: %s", words[0], command.example)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", words[0], err)
	}
	if run != nil {
		p.currentTest.steps = append(p.currentTest.steps, step{line: p.line, text: text, run: run})
	}
	return nil
}

// unquoteWord accepts a word with or without double quotes.
func unquoteWord(word string) (string, error) {
	if !strings.Contains(word, `"`) {
		return word, nil
	}
	text, err := strconv.Unquote(word)
	if err != nil || text == "" {
		return "", fmt.Errorf(`%.40s is not a text; put it in double quotes, and write \" and \\ inside them`, word)
	}
	return text, nil
}

func checkWordIsOneOf[T any](word string, allowed []T) error {
	if slices.ContainsFunc(allowed, func(a T) bool { return fmt.Sprint(a) == word }) {
		return nil
	}
	return fmt.Errorf("%.40q is unknown; use %s", word, rules.JoinOr(allowed))
}
