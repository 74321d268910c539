package logsource

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/prometheus/common/config"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/internal/logpattern"
	"github.com/bakewatch/bakewatch/internal/logselector"
)

const (
	// sampleLines is a fifth of what Loki allows by default.
	sampleLines = 1000
	// searchLines are enough to find a pattern among the lines that share its words.
	searchLines = 200
)

var errTooLarge = fmt.Errorf("the answer has more than %d MiB", maxResponseBytes>>20)

// query asks for the newest lines in [from, to).
type query struct {
	streams    logselector.Selector
	from, to   time.Time
	limit      int
	onlyErrors bool
	words      []string // of letters only
}

// dialect is what differs between the stores.
type dialect struct {
	name, path string
	encode     func(query) url.Values
	decode     func(body []byte) ([]logpattern.Line, error)
}

// Store is a Loki or VictoriaLogs.
type Store struct {
	dialect
	config *configs.LogSource
	client *http.Client
}

// NewStore reads certificates and variables, but sends no request.
func NewStore(source *configs.LogSource) (*Store, error) {
	settings, err := source.PrometheusClientConfig()
	if err != nil {
		return nil, err
	}
	client, err := config.NewClientFromConfig(settings, "logs", config.WithKeepAlivesDisabled(), config.WithUserAgent("bakewatch"))
	if err != nil {
		return nil, err
	}
	prometheus.KeepCredentialsAtServer(client, settings)
	if source.Kind == configs.LogsInLoki {
		return &Store{loki, source, client}, nil
	}
	return &Store{victoriaLogs, source, client}, nil
}

func (t Target) values() logselector.Values {
	return logselector.Values{Service: t.Lane.Service, Environment: t.Lane.Environment, Version: t.Label}
}

// ReadVersion implements Source.
func (s *Store) ReadVersion(ctx context.Context, t Target, now time.Time) (*logpattern.Sample, error) {
	return s.sample(ctx, query{streams: s.config.Selector.OfVersion(t.values()), from: t.DeployedAt, to: now, limit: sampleLines, onlyErrors: true})
}

// ReadOthers implements Source.
func (s *Store) ReadOthers(ctx context.Context, t Target, now time.Time) (*logpattern.Sample, error) {
	if !s.config.Selector.Uses("version") {
		return &logpattern.Sample{}, nil
	}
	return s.sample(ctx, query{streams: s.config.Selector.OfOtherVersions(t.values()), from: t.DeployedAt, to: now, limit: sampleLines, onlyErrors: true})
}

// ReadPast implements Source.
func (s *Store) ReadPast(ctx context.Context, t Target) (*logpattern.Sample, error) {
	q := s.queryPast(t, sampleLines)
	past, err := s.sample(ctx, q)
	if err != nil || past.HasLines {
		return past, err
	}
	past.HasLines, err = s.hasLines(ctx, q) // a past without errors is not a past without logs
	past.Oldest = q.from
	return past, err
}

// SearchPast returns the errors from before the deployment that contain all the words.
func (s *Store) SearchPast(ctx context.Context, t Target, words []string) (*logpattern.Sample, error) {
	q := s.queryPast(t, searchLines)
	q.words = words
	return s.sample(ctx, q)
}

// HasLines reports whether any version of the lane has logged a line within the configured past. It returns the selector too.
func (s *Store) HasLines(ctx context.Context, t Target, now time.Time) (selector string, found bool, err error) {
	q := query{streams: s.config.Selector.OfAnyVersion(t.values()), from: now.Add(-time.Duration(s.config.Past)), to: now}
	found, err = s.hasLines(ctx, q)
	return q.streams.String(), found, err
}

func (s *Store) queryPast(t Target, limit int) query {
	from := t.DeployedAt.Add(-time.Duration(s.config.Past))
	return query{streams: s.config.Selector.OfOtherVersions(t.values()), from: from, to: t.DeployedAt, limit: limit, onlyErrors: true}
}

func (s *Store) hasLines(ctx context.Context, q query) (bool, error) {
	q.limit, q.onlyErrors = 1, false
	lines, err := s.fetch(ctx, q)
	return len(lines) > 0, err
}

// sample asks for fewer lines if they are very long.
func (s *Store) sample(ctx context.Context, q query) (*logpattern.Sample, error) {
	lines, err := s.fetch(ctx, q)
	if errors.Is(err, errTooLarge) {
		q.limit /= 20
		lines, err = s.fetch(ctx, q)
	}
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(lines, func(a, b logpattern.Line) int { return a.At.Compare(b.At) })
	sample := &logpattern.Sample{IsCut: len(lines) >= q.limit}
	for _, line := range lines[max(0, len(lines)-q.limit):] {
		sample.Add(line)
	}
	return sample, nil
}

func (s *Store) fetch(ctx context.Context, q query) ([]logpattern.Line, error) {
	timeout := time.Duration(s.config.Timeout)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	body, err := s.get(ctx, s.encode(q))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.name, explainFailure(ctx, timeout, err))
	}
	lines, err := s.decode(body)
	if err != nil { // it may quote the body
		return nil, fmt.Errorf("the answer is not that of %s, maybe a login page", s.name)
	}
	return lines, nil
}

func (s *Store) get(ctx context.Context, parameters url.Values) ([]byte, error) {
	address, err := url.JoinPath(s.config.URL, s.path)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address+"?"+parameters.Encode(), nil)
	if err != nil {
		return nil, err
	}
	response, err := s.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %d %s", response.StatusCode, http.StatusText(response.StatusCode))
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes+1))
	if len(body) > maxResponseBytes {
		return nil, errTooLarge
	}
	return body, err
}
