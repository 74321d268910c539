package prometheus

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/internal/login"
	"github.com/bakewatch/bakewatch/rules"
)

// dialect is how much of Prometheus' API a server has.
type dialect int

const (
	// dialectLenient has all of it, and may turn out to be VictoriaMetrics.
	dialectLenient dialect = iota
	// dialectManaged is Amazon and Grafana Cloud: only Prometheus' own parameters, and ranges up to maxManagedRange.
	dialectManaged
	// dialectMinimal is Google and Azure, which also need exact metric names, and list only those.
	dialectMinimal
)

const (
	// uncachedParameters keep VictoriaMetrics from rounding timestamps, and from leaving out data without a warning.
	uncachedParameters = "deny_partial_response=1&nocache=1"
	// maxManagedRange leaves room for range selectors, which count towards the limit of 32 days.
	maxManagedRange = 14 * 24 * time.Hour
)

var (
	grafanaCloudPattern     = regexp.MustCompile(`^https://[\w.-]+\.grafana\.net/`)
	refusedParameterPattern = regexp.MustCompile(`status 400 Bad Request(?:$|.*(?i:__name__|nocache|deny_partial_response|un\w+ (?:query )?param))`)
)

func findDialect(c Config) dialect {
	switch cloud := cmp.Or(c.CloudLogin, login.DefaultFor(c.URL)); {
	case cloud.GoogleIAM != nil, cloud.AzureAD != nil:
		return dialectMinimal
	case cloud.SigV4 != nil, grafanaCloudPattern.MatchString(c.URL):
		return dialectManaged
	}
	return dialectLenient
}

func (s *Source) dialect() dialect {
	if time.Now().Unix() < s.isMinimalUntil.Load() {
		return dialectMinimal
	}
	return s.configuredDialect
}

// learnMinimalDialect finds Google behind a proxy. It tests a query that reads no data, so that a refusal of
// partial data never turns that protection off.
func (s *Source) learnMinimalDialect(ctx context.Context, refusal error) bool {
	if refusal == nil || s.configuredDialect != dialectLenient || !refusedParameterPattern.MatchString(unwrapURLError(refusal).Error()) {
		return false
	}
	try := func(parameters string) error {
		address := s.apiClient.URL("/api/v1/query", nil)
		address.RawQuery = joinParameters(address.RawQuery, parameters)
		response, err := s.transport.RoundTrip((&http.Request{Method: http.MethodGet, URL: address, Header: http.Header{}}).WithContext(ctx))
		if err != nil {
			return err
		}
		return response.Body.Close()
	}
	if try("query=1") != nil {
		return false
	}
	if err := try("query=1&" + uncachedParameters); err == nil || !refusedParameterPattern.MatchString(err.Error()) {
		return false
	}
	s.isMinimalUntil.Store(time.Now().Add(learnedLimitMemory).Unix())
	return true
}

func joinParameters(a, b string) string { return strings.TrimPrefix(a+"&"+b, "&") }

// maxTimestampsOf returns how many timestamps of the grid fit into one request.
func (s *Source) maxTimestampsOf(grid timeGrid) int {
	if s.dialect() == dialectLenient {
		return grid.count
	}
	return int(maxManagedRange/grid.step) + 1
}

// dialectTransport adapts each request to the server's dialect.
type dialectTransport struct {
	*histogramDefiningTransport
	source *Source
}

func (t dialectTransport) RoundTrip(r *http.Request) (_ *http.Response, err error) {
	ctx := r.Context()
	switch t.source.dialect() {
	case dialectLenient:
		return t.sendUncachedIfVictoriaMetrics(r)
	case dialectMinimal:
		list := sync.OnceValues(func() ([]string, error) { return t.source.listAllMetrics(ctx) })
		r, err = rewriteQuery(r, model.MetricNameLabel, func(query string) (string, error) { return rewriteWithExactNames(query, list) })
	case dialectManaged:
	}
	if errors.Is(err, errTooManyNames) {
		return nil, rules.NewQueryError(rules.QueryResultTooLarge, "%w", err)
	} else if err != nil {
		return nil, err
	}
	return t.histogramDefiningTransport.RoundTrip(r)
}
