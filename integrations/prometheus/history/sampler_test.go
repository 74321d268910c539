package history

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

var testNow = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

// fakeServer answers with the instant and the version. Like a real source, it fails a range from the first failing instant on.
type fakeServer struct {
	mu           sync.Mutex
	failAt       func(q rules.Query, at time.Time) rules.QueryErrorReason
	requestCount int
	largestRange int
}

func (f *fakeServer) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	return f.QueryRange(ctx, at, at, time.Second, queries)[0]
}

func (f *fakeServer) QueryRange(_ context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	f.mu.Lock()
	defer f.mu.Unlock()
	var results []rules.QueryResult
	var failure rules.QueryErrorReason
	for at := from; !at.After(to); at = at.Add(step) {
		if failure == "" && f.failAt != nil {
			failure = f.failAt(queries[0], at)
		}
		if results = append(results, trueResult(queries[0], at)); failure != "" {
			results[len(results)-1] = rules.QueryResult{Err: rules.NewQueryError(failure, "it failed")}
		}
	}
	f.requestCount, f.largestRange = f.requestCount+1, max(f.largestRange, len(results))
	return [][]rules.QueryResult{results}
}

func trueResult(q rules.Query, at time.Time) rules.QueryResult {
	if at.Unix()%7 == 0 {
		return rules.QueryResult{}
	}
	return rules.QueryResult{Samples: []rules.Sample{{Labels: map[string]string{"version": q.PlaceholderValues["version"]}, Value: float64(at.Unix())}}}
}

func queryOfVersion(version string) []rules.Query {
	return []rules.Query{{PromQLTemplate: `up{version="$version"}`, PlaceholderValues: map[string]string{"version": version}}}
}

func newTestSampler(t *testing.T, server *fakeServer, folder string) (*Sampler, context.Context) {
	ctx, stop := context.WithCancelCause(t.Context())
	return NewSampler(ctx, Config{Server: server, Now: testNow, Folder: folder, MaxOutage: time.Minute, Stop: stop}), ctx
}

func TestAnswersAreThoseOfTheServerInAnyOrderOfCalls(t *testing.T) {
	folder := t.TempDir()
	for seed := range uint64(20) {
		random, server := rand.New(rand.NewPCG(seed%10, 0)), &fakeServer{} // the second ten read the folder
		s, ctx := newTestSampler(t, server, folder)
		at := testNow.Add(-time.Duration(random.IntN(200)) * time.Hour)
		for range 100 {
			queries, step := queryOfVersion(string(rune('a'+random.IntN(2)))), []time.Duration{time.Second, 15 * time.Second, time.Minute, 7 * time.Minute}[random.IntN(4)]
			at = at.Add(time.Duration(random.IntN(5)-1) * step)
			from, got := at, s.QueryInstant(ctx, at, queries)
			if random.IntN(20) == 0 {
				from = at.Add(-time.Duration(random.IntN(3000)) * step)
				got = s.QueryRange(ctx, from, at, step, queries)[0]
			}
			if want := (&fakeServer{}).QueryRange(ctx, from, at, step, queries)[0]; !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d: wrong answer from %s to %s, every %s", seed, from, at, step)
			}
		}
		if server.largestRange > MaxInstantsPerRequest {
			t.Fatalf("a request has %d instants", server.largestRange)
		}
	}
}

func TestABakeTakesTwoRequestsAndARerunNone(t *testing.T) {
	folder := t.TempDir()
	countRequests := func() int {
		server := &fakeServer{}
		s, ctx := newTestSampler(t, server, folder)
		for i := range 120 {
			s.QueryInstant(ctx, testNow.Add(-24*time.Hour+time.Duration(i)*15*time.Second), queryOfVersion("a"))
		}
		return server.requestCount
	}
	first, second := countRequests(), countRequests()
	files, _ := filepath.Glob(filepath.Join(folder, "*"))
	content, _ := os.ReadFile(files[0])
	content[len(content)-6]++
	os.WriteFile(files[0], content, 0o600)
	if third := countRequests(); first != 2 || second != 0 || third != 1 {
		t.Errorf("%d requests, then %d, and %d with a damaged file", first, second, third)
	}
}

func TestAnInstantThatAlwaysTimesOutIsTheOnlyOneLost(t *testing.T) {
	from, folder := testNow.Add(-24*time.Hour), t.TempDir()
	s, ctx := newTestSampler(t, &fakeServer{failAt: func(_ rules.Query, at time.Time) rules.QueryErrorReason {
		return map[bool]rules.QueryErrorReason{true: rules.QueryTimedOut}[at.Equal(from.Add(10*time.Minute))]
	}}, folder)
	for i, r := range s.QueryRange(ctx, from, from.Add(time.Hour), time.Minute, queryOfVersion("a"))[0] {
		if (r.Err != nil) != (i == 10) || isWorthRetrying(r) {
			t.Errorf("instant %d: %v", i, r.Err)
		}
	}
	if kept, _ := os.ReadDir(folder); len(kept) > 0 || !s.HasGivenUpOnInstants() || ctx.Err() != nil {
		t.Errorf("%d answers are kept; stopped: %v", len(kept), ctx.Err())
	}
}

func TestAReplayWaitsForARestartButNotForever(t *testing.T) {
	for outage, wantsStop := range map[time.Duration]bool{30 * time.Second: false, time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			backAt := time.Now().Add(outage)
			s, ctx := newTestSampler(t, &fakeServer{failAt: func(rules.Query, time.Time) rules.QueryErrorReason {
				return map[bool]rules.QueryErrorReason{true: rules.QueryServerUnreachable}[time.Now().Before(backAt)]
			}}, "")
			for _, r := range s.QueryRange(ctx, testNow.Add(-time.Hour), testNow, time.Minute, queryOfVersion("a"))[0] {
				if (r.Err != nil) != wantsStop {
					t.Fatalf("after %s: %v", outage, r.Err)
				}
			}
			if _, isStopped := errors.AsType[*rules.QueryError](context.Cause(ctx)); isStopped != wantsStop {
				t.Errorf("after %s: %v", outage, context.Cause(ctx))
			}
		})
	}
}

func TestWhatIsReadAheadIsBoundedInBytes(t *testing.T) {
	t.Parallel()
	s, ctx := newTestSampler(t, &fakeServer{}, "")
	s.windows = newWindows(25_000) // two bakes
	for i := range 40 {
		s.QueryInstant(ctx, testNow.Add(-24*time.Hour+time.Duration(i)*15*time.Second), queryOfVersion(string(rune('a'+i/4))))
	}
	if got := s.windows.byQuery.Len(); got != 2 {
		t.Errorf("%d windows are kept", got)
	}
}
