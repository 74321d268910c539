package embedded

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"
)

// The range of times in a TSDB.
var (
	defaultStartParameter = time.UnixMilli(math.MinInt64 / 2)
	defaultEndParameter   = time.UnixMilli(math.MaxInt64 / 2)
)

// parseTimeParameter accepts Unix seconds or RFC 3339.
func parseTimeParameter(r *http.Request, name string, fallback time.Time) (time.Time, error) {
	text := r.FormValue(name)
	if text == "" {
		return fallback, nil
	}
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && !math.IsNaN(seconds) && math.Abs(seconds) < math.MaxInt64/1000 {
		return time.UnixMilli(int64(math.Round(seconds * 1000))).UTC(), nil
	}
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return time.Time{}, newInvalidParameterError(name, fmt.Errorf("cannot parse %q to a valid timestamp", text))
	}
	return at, nil
}

// parseDurationParameter accepts seconds or a Prometheus duration such as 5m. It returns 0 if the
// parameter is absent.
func parseDurationParameter(r *http.Request, name string) (time.Duration, error) {
	text := r.FormValue(name)
	if text == "" {
		return 0, nil
	}
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && math.Abs(seconds) < math.MaxInt64/float64(time.Second) {
		return time.Duration(seconds * float64(time.Second)), nil
	}
	duration, err := model.ParseDuration(text)
	if err != nil {
		return 0, newInvalidParameterError(name, fmt.Errorf("cannot parse %q to a valid duration", text))
	}
	return time.Duration(duration), nil
}

// parseTimeRange returns the parameters start and end. If they are required, missingText is the error
// for a missing one; otherwise it is empty.
func parseTimeRange(r *http.Request, missingText string) (from, to time.Time, err error) {
	for _, name := range []string{"start", "end"} {
		if missingText != "" && r.FormValue(name) == "" {
			return from, to, newInvalidParameterError(name, errors.New(missingText))
		}
	}
	if from, err = parseTimeParameter(r, "start", defaultStartParameter); err != nil {
		return from, to, err
	}
	if to, err = parseTimeParameter(r, "end", defaultEndParameter); err != nil {
		return from, to, err
	}
	if to.Before(from) {
		return from, to, newInvalidParameterError("end", errors.New("end timestamp must not be before start time"))
	}
	return from, to, nil
}

// metadataRequest asks for series, label names or label values.
type metadataRequest struct {
	store      storage.Queryable
	start, end time.Time
	maxResults int // 0: no limit
	selectors  [][]*labels.Matcher
}

func (a *queryAPI) parseMetadataRequest(r *http.Request) (metadataRequest, error) {
	m := metadataRequest{store: a.store}
	var err error
	if m.start, m.end, err = parseTimeRange(r, ""); err != nil {
		return m, err
	}
	if text := r.FormValue("limit"); text != "" {
		if m.maxResults, err = strconv.Atoi(text); err != nil || m.maxResults < 0 {
			return m, newInvalidParameterError("limit", fmt.Errorf("%q is not a number of results", text))
		}
	}
	if a.isLimited && (m.maxResults == 0 || m.maxResults > limitedMetadataResults) {
		m.maxResults = limitedMetadataResults
	}
	m.selectors, err = a.parser.ParseMetricSelectors(r.Form["match[]"])
	if err != nil {
		return m, newInvalidParameterError("match[]", err)
	}
	for _, selector := range m.selectors {
		if matchesSeriesWithoutLabels(selector) {
			return m, newInvalidParameterError("match[]", errors.New("match[] must contain at least one non-empty matcher"))
		}
	}
	return m, nil
}

func (m metadataRequest) openQuerier() (storage.Querier, error) {
	return m.store.Querier(m.start.UnixMilli(), m.end.UnixMilli())
}

// maxResultsPlusOne is one more than the limit, to find out whether there are more results.
func (m metadataRequest) maxResultsPlusOne() int {
	if m.maxResults == 0 {
		return 0
	}
	return m.maxResults + 1
}

func matchesSeriesWithoutLabels(selector []*labels.Matcher) bool {
	for _, matcher := range selector {
		if !matcher.Matches("") {
			return false
		}
	}
	return true
}

func newReplyDataTruncatedToLimit[T any](found []T, limit int, warnings annotations.Annotations) replyData {
	if limit > 0 && len(found) > limit {
		found = found[:limit]
		warnings = warnings.Add(errResultsTruncatedWarning)
	}
	return replyData{value: found, warnings: warnings}
}
