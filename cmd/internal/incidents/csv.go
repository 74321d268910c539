package incidents

import (
	"bytes"
	"encoding/csv"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/bakewatch/bakewatch/internal/userfile"
)

const (
	maxCSVFileBytes   = 64 << 20
	maxRowBytes       = 64 << 10
	maxTitleLines     = 20
	maxDeploymentRows = 100_000
	maxCounts         = 2_000_000 // rows times columns of bad events
)

// table reads CSV as spreadsheets, PowerShell and pandas write it.
type table struct {
	*problemCollector
	reader     *csv.Reader
	columns    []string // in lower case
	headerLine int
	titleLines int
	indexCells int // 1 if rows begin with their number
	utcColumns []int
	remarkCell int // -1: none
}

var (
	utcSuffix = regexp.MustCompile(`[ _]\(?utc\)?$`)
	// Other unknown columns are refused, because they may be misspelled ones.
	remarkName = regexp.MustCompile(`(?i)^(remarks?|notes?|comment|description)$`)
)

// readTable reads up to the header. The hint says how that should look.
func readTable(file string, data []byte, hint string) (*table, error) {
	r := &table{problemCollector: &problemCollector{fileName: file}}
	if data = userfile.Decode(data); !utf8.Valid(data) {
		data, _ = charmap.Windows1252.NewDecoder().Bytes(data) // Excel's "CSV"; it takes any byte
	}
	if !bytes.Contains(data, []byte("\n")) {
		data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	data, separator := r.skipTitle(data)
	if line := findLongRow(data); line > 0 {
		r.addProblem(r.titleLines+line, "close quoted values", "the row is longer than %d KiB", maxRowBytes>>10)
		return nil, r.allProblems()
	}
	r.reader = newCSVReader(data, separator)
	line, header := r.nextRow()
	if header == nil {
		if len(r.collectedProblems) == 0 {
			r.addProblem(0, hint, "the file is empty")
		}
		return nil, r.allProblems()
	}
	if r.headerLine = line; header[0] == "" || header[0] == "Unnamed: 0" {
		r.indexCells = 1
	}
	header = header[r.indexCells:]
	r.remarkCell = slices.IndexFunc(header, remarkName.MatchString)
	for i, name := range trimEmptyEnd(r.dropRemark(header), 0) {
		if name = strings.ToLower(name); utcSuffix.MatchString(name) {
			r.utcColumns = append(r.utcColumns, i)
		}
		r.columns = append(r.columns, utcSuffix.ReplaceAllString(name, ""))
	}
	return r, nil
}

func newCSVReader(data []byte, separator rune) *csv.Reader {
	reader := csv.NewReader(bytes.NewReader(data))
	reader.FieldsPerRecord = -1 // checked later, with a better error
	reader.Comma, reader.TrimLeadingSpace, reader.ReuseRecord = separator, separator != '\t', true
	return reader
}

// headerPattern finds two names of which every header has some, and so the separator.
var headerPattern = regexp.MustCompile(`(?i)(?:^|[,;\t|])[\pZ"]*` + headerName + `([,;\t|])(?:.*[,;\t|])?[\pZ"]*` + headerName + `(?:[,;\t|\r\n]|$)`)

const headerName = `(?:time|total|bad|service|version)(?:[ _]\(?utc\)?)?[\pZ"]*`

var dataRowPattern = regexp.MustCompile(`^"?\d.*[,;\t|]"?\w`)

// skipTitle skips what stands above the header, such as PowerShell's #TYPE and Excel's sep=. It skips no data.
func (r *table) skipTitle(data []byte) (rest []byte, separator rune) {
	rest, count := data, 0
	for line := range bytes.Lines(data) {
		if count > maxTitleLines || len(line) > maxRowBytes || dataRowPattern.Match(line) {
			break
		}
		if match := headerPattern.FindSubmatch(line); match != nil {
			r.titleLines = count
			return rest, rune(match[1][0])
		}
		rest, count = rest[len(line):], count+1
	}
	return data, ','
}

// findLongRow returns a line number, or 0. Package csv has no limit, and needs 40 bytes for each comma.
func findLongRow(data []byte) int {
	number, first, size, quotes := 0, 0, 0, 0
	for line := range bytes.Lines(data) {
		if number++; quotes%2 == 0 {
			first, size = number, 0
		}
		if size, quotes = size+len(line), quotes+bytes.Count(line, []byte(`"`)); size > maxRowBytes {
			return first
		}
	}
	return 0
}

// nextRow returns the next row that isn't empty, or nil at the end or after an error.
func (r *table) nextRow() (line int, cells []string) {
	for {
		cells, err := r.reader.Read()
		if wrong, ok := errors.AsType[*csv.ParseError](err); ok {
			r.addProblem(r.titleLines+wrong.Line, "close quoted values", "invalid CSV: %v", wrong.Err)
		}
		if err != nil {
			return 0, nil
		}
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		if cells = cells[r.indexCells:]; len(trimEmptyEnd(cells, 0)) > 0 {
			line, _ = r.reader.FieldPos(0)
			return r.titleLines + line, cells
		}
	}
}

func (r *table) dropRemark(cells []string) []string {
	if r.remarkCell < 0 || r.remarkCell >= len(cells) {
		return cells
	}
	return slices.Delete(cells, r.remarkCell, r.remarkCell+1)
}

func trimEmptyEnd(cells []string, keep int) []string {
	for len(cells) > keep && cells[len(cells)-1] == "" {
		cells = cells[:len(cells)-1]
	}
	return cells
}

// forEachRow calls do with a cell for each column, and returns the file's Problems. The next row overwrites cells.
func (r *table) forEachRow(maxRows int, do func(line int, cells []string)) error {
	const maxBadRows = 10_000 // counting more only takes time
	for count := 0; r.omittedProblemCount < maxBadRows; count++ {
		line, cells := r.nextRow()
		if cells == nil {
			break
		}
		if count == maxRows {
			r.addProblem(line, "split the file", "there are more than %d rows", maxRows)
			break
		}
		if cells = trimEmptyEnd(r.dropRemark(cells), len(r.columns)); len(cells) != len(r.columns) {
			r.addProblem(line, "leave unknown values empty, but keep their commas", "%d values for %d columns", len(cells), len(r.columns))
			continue
		}
		for _, i := range r.utcColumns {
			if _, ok := userfile.ParseTime(cells[i] + "Z"); ok {
				cells[i] += "Z"
			}
		}
		do(line, cells)
	}
	if len(r.collectedProblems) > 0 {
		return r.allProblems()
	}
	return nil
}
