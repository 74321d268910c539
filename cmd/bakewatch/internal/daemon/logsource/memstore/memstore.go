// Package memstore keeps log lines in memory for the demo and for tests. It answers Loki's query_range for a stream
// selector with line filters and line_format, and refuses all other LogQL.
package memstore

import (
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"text/template"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// Path is that of the only request.
const Path = "/loki/api/v1/query_range"

const (
	maxLines = 100_000 // the older half goes then
	maxLimit = 5000    // Loki's default
)

type line struct {
	stream map[string]string
	at     time.Time
	text   string
}

// Store is safe for concurrent use. The zero Store is empty.
type Store struct {
	mu    sync.Mutex
	lines []line
}

// Add takes lines in the order of their times.
func (s *Store) Add(stream map[string]string, at time.Time, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.lines) == maxLines {
		s.lines = slices.Delete(s.lines, 0, maxLines/2)
	}
	s.lines = append(s.lines, line{stream, at, text})
}

type query struct {
	matchers   []*labels.Matcher
	stages     []stage
	start, end int64
	limit      int
}

var (
	queryShape = regexp.MustCompile(`^(\{(?:[^"}]|"(?:[^"\\]|\\.)*")*\})((?: \|(?:[=~]| line_format) "(?:[^"\\]|\\.)*")*)$`)
	stageShape = regexp.MustCompile(` \|([=~]| line_format) ("(?:[^"\\]|\\.)*")`)
)

func parseQuery(r *http.Request) (q query, err error) {
	parts := queryShape.FindStringSubmatch(r.FormValue("query"))
	if parts == nil || r.FormValue("direction") != "backward" {
		return q, errors.New("unsupported query")
	}
	for _, filter := range stageShape.FindAllStringSubmatch(parts[2], -1) {
		text, quoteErr := strconv.Unquote(filter[2])
		compiled, err := parseStage(filter[1], text)
		if err := errors.Join(quoteErr, err); err != nil {
			return q, err
		}
		q.stages = append(q.stages, compiled)
	}
	var errs [4]error
	q.matchers, errs[0] = parser.NewParser(parser.Options{}).ParseMetricSelector(parts[1])
	q.start, errs[1] = strconv.ParseInt(r.FormValue("start"), 10, 64)
	q.end, errs[2] = strconv.ParseInt(r.FormValue("end"), 10, 64)
	q.limit, errs[3] = strconv.Atoi(r.FormValue("limit"))
	if q.limit < 1 || q.limit > maxLimit || q.end < q.start {
		return q, errors.New("invalid limit or range")
	}
	return q, errors.Join(errs[:]...)
}

// stage returns the line's new text, and whether it goes on.
type stage func(line) (text string, isKept bool)

func parseStage(operator, argument string) (stage, error) {
	switch operator {
	case "=":
		return func(l line) (string, bool) { return l.text, strings.Contains(l.text, argument) }, nil
	case "~":
		filter, err := regexp.Compile(argument)
		return func(l line) (string, bool) { return l.text, filter.MatchString(l.text) }, err
	}
	var current line
	format, err := template.New("").Option("missingkey=zero").Funcs(template.FuncMap{"__line__": func() string { return current.text }}).Parse(argument)
	return func(l line) (string, bool) {
		var text strings.Builder
		current = l
		err := format.Execute(&text, l.stream)
		return text.String(), err == nil
	}, err
}

func (q query) apply(l line) (text string, isKept bool) {
	isKept = q.start <= l.at.UnixNano() && l.at.UnixNano() < q.end &&
		!slices.ContainsFunc(q.matchers, func(m *labels.Matcher) bool { return !m.Matches(l.stream[m.Name]) })
	for _, next := range q.stages {
		if isKept {
			l.text, isKept = next(l)
		}
	}
	return l.text, isKept
}

type stream struct {
	Labels map[string]string `json:"stream"`
	Values [][2]string       `json:"values"`
}

// findNewest returns a stream for each line.
func (s *Store) findNewest(q query) []stream {
	s.mu.Lock()
	lines := slices.Clone(s.lines)
	s.mu.Unlock()
	found := []stream{}
	for _, l := range slices.Backward(lines) {
		if len(found) == q.limit {
			break
		}
		if text, isKept := q.apply(l); isKept {
			found = append(found, stream{l.stream, [][2]string{{strconv.FormatInt(l.at.UnixNano(), 10), text}}})
		}
	}
	return found
}

func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != Path {
		http.NotFound(w, r)
		return
	}
	q, err := parseQuery(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]any{"status": "success", "data": map[string]any{"resultType": "streams", "result": s.findNewest(q)}})
}
