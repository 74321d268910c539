package prometheus

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/rules"
)

// This file tells a server that is too old from a query that is wrong. It tests what the server can do, because some
// builds have no version, and compatible servers count theirs differently.

const (
	// oldestVersion is the oldest Prometheus that Bakewatch is tested with.
	oldestVersion = "2.42"
	// newestFeatureProbe reads no data. Its function is the newest PromQL that Bakewatch writes.
	newestFeatureProbe = "histogram_count(vector(1))"
	// ageMemory spares the server a test for each refused query, and is how late an upgrade may be noticed.
	ageMemory = time.Minute
)

// badDataError is the API's error type bad_data: the server didn't run the request.
type badDataError struct{ error }

func isBadData(err error) bool {
	_, is := errors.AsType[badDataError](err)
	return is
}

// serverAge is the result of the last test.
type serverAge struct {
	mu       sync.Mutex
	testedAt time.Time
	isTooOld bool
	version  string // "": the server doesn't tell
}

// explainIfTooOld keeps the reason, so that the query counts as refused either way.
func (s *Source) explainIfTooOld(ctx context.Context, promQL string, failed *rules.QueryError) *rules.QueryError {
	if !isBadData(failed.Err) || s.dialect() != dialectLenient { // a managed service has no version to upgrade
		return failed
	}
	if _, err := parser.NewParser(parser.Options{}).ParseExpr(promQL); err != nil { // a newer server would refuse it too
		return failed
	}
	isTooOld, version := s.testAge(ctx)
	if !isTooOld {
		return failed
	}
	found := "it doesn't tell its version"
	if version != "" {
		found = "it is version " + version
	}
	return rules.NewQueryError(failed.Reason, "this Prometheus is too old: %s, and Bakewatch needs %s or later. Upgrade it (%w)", found, oldestVersion, failed.Err)
}

// testAge remembers nothing if the server doesn't answer.
func (s *Source) testAge(ctx context.Context) (isTooOld bool, version string) {
	age := &s.age
	age.mu.Lock()
	defer age.mu.Unlock()
	if time.Since(age.testedAt) < ageMemory {
		return age.isTooOld, age.version
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.QueryTimeout)
	defer cancel()
	try := func(promQL string) error {
		_, _, _, err := s.prometheusAPI.Query(ctx, promQL, time.Now(), s.timeoutOption())
		return err
	}
	err := try(newestFeatureProbe)
	lacksFeature := isBadData(err)
	if lacksFeature {
		err = try("vector(1)") // a proxy may refuse every query
	}
	if err != nil && !isBadData(err) {
		return false, ""
	}
	isTooOld = lacksFeature && err == nil
	if isTooOld {
		build, _ := s.prometheusAPI.Buildinfo(ctx) // without it, the version is unknown
		version = s.redactAndShortenText(build.Version)
	}
	age.testedAt, age.isTooOld, age.version = time.Now(), isTooOld, version
	return isTooOld, version
}
