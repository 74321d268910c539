package strict

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/BurntSushi/toml"

	"github.com/bakewatch/bakewatch/internal/userfile"
)

// MaxTOMLFileBytes is the maximum size of a file.
const MaxTOMLFileBytes = 1 << 20

// TOMLFile is a decoded TOML file with the position of each key and the problems found so far.
type TOMLFile struct {
	FilePath          string
	Problems          Problems
	Notes             Problems // lines that work, but are outdated
	LocalRequirements []HostRequirement

	content      []byte
	lineOffsets  []int
	valuesByKey  map[string]any
	positionTree *sourcePositionTree
}

const maxProblemsPerFile = 200

// ReadTOMLFile reads and parses a file. If ok is false, file has only Problems.
func ReadTOMLFile(path string) (file *TOMLFile, ok bool) {
	data, err := ReadRegularFile(os.OpenFile, path, MaxTOMLFileBytes)
	if err != nil {
		return &TOMLFile{FilePath: path, Problems: Problems{{File: path, Message: err.Error()}}}, false
	}
	return ParseTOMLFileContent(path, data)
}

// ParseTOMLFileContent is like ReadTOMLFile for content that was already read.
func ParseTOMLFileContent(name string, data []byte) (file *TOMLFile, ok bool) {
	f := &TOMLFile{FilePath: name, valuesByKey: map[string]any{}, positionTree: &sourcePositionTree{}}
	if len(data) > MaxTOMLFileBytes {
		f.addProblem(Problem{Message: fmt.Sprintf("the file is larger than %d KiB", MaxTOMLFileBytes>>10), Hint: "split it, or check the path"})
		return f, false
	}
	data = userfile.Decode(data)
	f.content, f.lineOffsets = data, findLineStarts(data)
	root, err := indexSourcePositions(data)
	if errors.Is(err, errNestedTooDeeply) {
		f.addProblem(Problem{Message: "lists or tables are nested too deeply"})
		return f, false
	}
	root.setFile(f)
	f.positionTree = root
	if list := root.findLongList(); list != nil {
		f.addProblemAt(list.keySpan, Problem{Message: fmt.Sprintf("the list has more than %d entries", maxListEntries), Hint: "shorten it"})
		return f, false
	}
	if err := toml.Unmarshal(data, &f.valuesByKey); err != nil {
		f.addSyntaxError(err)
		return f, false
	}
	return f, true
}

func (f *TOMLFile) addSyntaxError(err error) {
	var parse toml.ParseError
	if !errors.As(err, &parse) {
		f.addProblem(Problem{Message: "not valid TOML: " + strings.TrimPrefix(err.Error(), "toml: ")})
		return
	}
	line, column := f.lineAndColumn(min(max(parse.Position.Start, 0), len(f.content)))
	if parse.Position.Len == 0 && parse.Position.Line > 0 && parse.Position.Line != line {
		line, column = parse.Position.Line, 1
	}
	f.addProblem(Problem{Line: line, Column: column, Message: "not valid TOML: " + parse.Message})
}

// RootTable returns the file's top-level table.
func (f *TOMLFile) RootTable() Table {
	return Table{file: f, valuesByKey: f.valuesByKey, positionTree: f.positionTree}
}

// WithValues returns the file with other values, before they are decoded. Keys keep their positions.
func (f *TOMLFile) WithValues(values map[string]any) *TOMLFile {
	return &TOMLFile{FilePath: f.FilePath, content: f.content, lineOffsets: f.lineOffsets, positionTree: f.positionTree, valuesByKey: values}
}

// ResolvePath resolves a path that is relative to the file's folder.
func (f *TOMLFile) ResolvePath(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(f.FilePath), path)
}

func (f *TOMLFile) addProblem(p Problem) {
	if f.hasMaxProblems() {
		return
	}
	p.File = cmp.Or(p.File, f.FilePath)
	if len(f.Problems) == maxProblemsPerFile-1 {
		p = Problem{File: f.FilePath, Message: fmt.Sprintf("there are more problems than the %d shown", maxProblemsPerFile-1)}
	}
	f.Problems = append(f.Problems, p)
}

func (f *TOMLFile) hasMaxProblems() bool { return len(f.Problems) >= maxProblemsPerFile }

// addProblemAt adds a problem at a range of bytes. An empty range means the whole file.
func (f *TOMLFile) addProblemAt(where byteRange, p Problem) {
	f.addProblem(f.locateProblem(where, p))
}

func (f *TOMLFile) locateProblem(where byteRange, p Problem) Problem {
	p.File = f.FilePath
	if where.end > 0 {
		p.File = where.file.FilePath
		p.Line, p.Column = where.file.lineAndColumn(where.start)
	}
	return p
}

func (f *TOMLFile) hasErrorAt(where byteRange) bool {
	at := f.locateProblem(where, Problem{})
	return where.end > 0 && slices.ContainsFunc(f.Problems, func(p Problem) bool {
		return p.File == at.File && p.Line == at.Line && p.Column == at.Column && !p.IsWarning
	})
}

// lineAndColumn converts a byte offset to line and column, which count from 1.
func (f *TOMLFile) lineAndColumn(offset int) (line, column int) {
	offset = min(offset, len(f.content))
	line, exact := slices.BinarySearch(f.lineOffsets, offset)
	if exact {
		line++
	}
	if line == 0 {
		return 1, 1
	}
	return line, 1 + utf8.RuneCount(f.content[f.lineOffsets[line-1]:offset])
}

func findLineStarts(data []byte) []int {
	starts := []int{0}
	for i, b := range data {
		if b == '\n' {
			starts = append(starts, i+1)
		}
	}
	return starts
}
