package logsource

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/logpattern"
)

var victoriaLogs = dialect{name: "VictoriaLogs", path: "select/logsql/query", encode: encodeLogsQL, decode: decodeRecords}

// encodeLogsQL looks into several fields, because VictoriaLogs splits a line in JSON when it takes it.
func encodeLogsQL(q query) url.Values {
	textFields := slices.Concat(logpattern.MessageFields, logpattern.CauseFields)
	filters := []string{q.streams.String()}
	for _, word := range q.words {
		filters = append(filters, matchAnyField(textFields, word))
	}
	if q.onlyErrors {
		filters = append(filters, matchAnyField(slices.Concat(logpattern.LevelFields, textFields), logpattern.ErrorRegexp+"|^[56]0$"))
	}
	return url.Values{
		"query": {strings.Join(filters, " ")}, "limit": {strconv.Itoa(q.limit)},
		"start": {q.from.UTC().Format(time.RFC3339Nano)}, "end": {q.to.UTC().Format(time.RFC3339Nano)},
	}
}

func matchAnyField(fields []string, expression string) string {
	var filters []string
	for _, field := range fields {
		filters = append(filters, strconv.Quote(field)+":~"+strconv.Quote(expression))
	}
	return "(" + strings.Join(filters, " or ") + ")"
}

func decodeRecords(body []byte) (lines []logpattern.Line, err error) {
	for text := range bytes.Lines(body) {
		var record map[string]string
		if err := json.Unmarshal(text, &record); err != nil {
			return nil, err
		}
		at, err := time.Parse(time.RFC3339Nano, record["_time"])
		if err != nil {
			return nil, err
		}
		lines = append(lines, logpattern.Line{At: at, Text: formatRecord(record)})
	}
	return lines, nil
}

// formatRecord returns logfmt, with the level and the message first, because long lines are cut.
func formatRecord(record map[string]string) string {
	delete(record, "_stream")
	delete(record, "_stream_id")
	var pairs []string
	for _, name := range slices.Concat(logpattern.LevelFields, logpattern.MessageFields, logpattern.CauseFields, slices.Sorted(maps.Keys(record))) {
		if value, exists := record[name]; exists {
			pairs = append(pairs, name+"="+strconv.Quote(value[:min(len(value), logpattern.MaxLineBytes/2)]))
			delete(record, name)
		}
	}
	return strings.Join(pairs, " ")
}
