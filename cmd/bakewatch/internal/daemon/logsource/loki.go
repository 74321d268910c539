package logsource

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/logpattern"
)

var loki = dialect{name: "Loki", path: "loki/api/v1/query_range", encode: encodeLogQL, decode: decodeLokiStreams}

// levelLabels hold the level of a line that has none in its text, as with OTLP. Loki guesses the last one.
var levelLabels = []string{"severity_text", "level", "severity", "detected_level"}

// levelMark ends a line's own text. Its levels are appended for the filter, which sees no labels.
const levelMark = "\x1f"

func encodeLogQL(q query) url.Values {
	text := q.streams.String()
	for _, word := range q.words {
		text += " |= " + strconv.Quote(word)
	}
	if q.onlyErrors {
		text += " | line_format " + strconv.Quote("{{__line__}}"+levelMark+"{{."+strings.Join(levelLabels, "}} {{.")+"}}")
		text += " |~ " + strconv.Quote(logpattern.ErrorRegexp)
	}
	return url.Values{
		"query": {text}, "limit": {strconv.Itoa(q.limit)}, "direction": {"backward"},
		"start": {strconv.FormatInt(q.from.UnixNano(), 10)}, "end": {strconv.FormatInt(q.to.UnixNano(), 10)},
	}
}

func decodeLokiStreams(body []byte) (lines []logpattern.Line, err error) {
	var response struct {
		Data struct {
			ResultType string `json:"resultType"`
			Result     []struct {
				Labels map[string]string `json:"stream"` // with the structured metadata
				Values [][2]string       `json:"values"` // nanoseconds and the line
			} `json:"result"`
		} `json:"data"`
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return nil, err
	}
	if response.Data.ResultType != "streams" {
		return nil, errors.New("no streams")
	}
	for _, stream := range response.Data.Result {
		level := ""
		for _, name := range levelLabels {
			level = cmp.Or(level, stream.Labels[name])
		}
		for _, value := range stream.Values {
			nanoseconds, err := strconv.ParseInt(value[0], 10, 64)
			if err != nil {
				return nil, err
			}
			text, _, _ := strings.Cut(value[1], levelMark)
			lines = append(lines, logpattern.Line{At: time.Unix(0, nanoseconds), Text: text, Level: level})
		}
	}
	return lines, nil
}
