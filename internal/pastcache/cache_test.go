package pastcache

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const day = 24 * time.Hour

var start = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

type server struct {
	resultAt        func(q rules.Query, at time.Time) rules.QueryResult
	calls, instants int
}

func (s *server) fetch(r rules.BaselineRequest) [][]rules.QueryResult {
	s.calls++
	all := make([][]rules.QueryResult, len(r.Queries))
	for i, q := range r.Queries {
		for at := r.From; !at.After(r.To); at = at.Add(r.Step) {
			all[i] = append(all[i], s.resultAt(q, at))
			s.instants++
		}
	}
	return all
}

func counter(_ rules.Query, at time.Time) rules.QueryResult {
	return rules.QueryResult{Samples: []rules.Sample{{Value: float64(100*at.Unix() + at.Unix()*at.Unix()%211)}}}
}

func dayBefore(to time.Time, services ...int) rules.BaselineRequest {
	r := rules.BaselineRequest{From: to.Add(time.Minute - day), To: to, Step: time.Minute}
	for _, service := range services {
		r.Queries = append(r.Queries, rules.Query{PromQLTemplate: `x{job="$service"}`, PlaceholderValues: map[string]string{"service": strconv.Itoa(service), "version": to.String()}})
	}
	return r
}

func oddResult(q rules.Query, at time.Time) (r rules.QueryResult) {
	random := rand.New(rand.NewPCG(uint64(at.Unix()), uint64(q.PlaceholderValues["service"][0])))
	if random.IntN(40) == 0 {
		return rules.QueryResult{Err: errors.ErrUnsupported}
	}
	values := []float64{0, math.Copysign(0, -1), math.NaN(), math.Inf(1), maxWhole, -maxWhole, 1 << 63, -1 << 63, random.Float64(), float64(at.Unix())}
	for _, set := range []map[string]string{nil, {"a": ""}, {"a": "1"}, {"a": "1"}, {"a": "1", "b": "\xff"}} {
		if random.IntN(3) > 0 && at.Minute() < 40 {
			r.Samples = append(r.Samples, rules.Sample{Labels: set, Value: values[random.IntN(len(values))]})
		}
	}
	return r
}

func TestResultsAreThoseOfTheServer(t *testing.T) {
	t.Parallel()
	for _, maxBytes := range []int{0, 20_000, MaxBytes} {
		c := New(maxBytes, MaxAge)
		var readers sync.WaitGroup
		for seed := range uint64(3) {
			readers.Go(func() {
				random, s := rand.New(rand.NewPCG(seed, 0)), server{resultAt: oddResult}
				for i := range 60 {
					now := start.Add(time.Duration(i) * time.Minute)
					r := dayBefore(now.Add(-time.Duration(random.IntN(200))*30*time.Second), random.IntN(3), random.IntN(3))
					r.From, r.Step = r.To.Add(-time.Duration(random.IntN(60))*time.Minute), time.Duration(1+random.IntN(2))*time.Minute
					if fmt.Sprint(c.Read(now, r, s.fetch)) != fmt.Sprint(s.fetch(r)) || c.Bytes() > maxBytes {
						t.Errorf("seed %d, read %d: other results, or %d of %d bytes", seed, i, c.Bytes(), maxBytes)
						return
					}
				}
			})
		}
		readers.Wait()
		c.Read(start.Add(9*day), dayBefore(start), nil)
		if c.Bytes() != 0 || c.entries.Len() != 0 {
			t.Errorf("%d bytes are left after nine days", c.Bytes())
		}
	}
}

func TestTheNextReleaseReadsOnlyWhatIsNewOrInDoubt(t *testing.T) {
	t.Parallel()
	const newOrYoung = 60 + 10
	for name, test := range map[string]struct {
		minutes, wantAgain int
		were               rules.QueryResult
	}{
		"a full answer":   {},
		"a short pause":   {minutes: 5},
		"a hole":          {minutes: 300, wantAgain: 300},
		"an empty answer": {minutes: 1440, wantAgain: 1440 - newOrYoung},
		"errors":          {minutes: 5, wantAgain: 5, were: rules.QueryResult{Err: errors.ErrUnsupported}},
	} {
		c, next := New(MaxBytes, MaxAge), server{resultAt: counter}
		first := server{resultAt: func(q rules.Query, at time.Time) rules.QueryResult {
			if start.Sub(at) < MinAge+time.Duration(test.minutes)*time.Minute {
				return test.were
			}
			return counter(q, at)
		}}
		c.Read(start, dayBefore(start, 1, 2), first.fetch)
		c.Read(start.Add(time.Hour), dayBefore(start.Add(time.Hour), 1, 2), next.fetch)
		if next.calls != 1 || next.instants != 2*(newOrYoung+test.wantAgain) {
			t.Errorf("after %s: %d calls for %d instants", name, next.calls, next.instants)
		}
	}
}

func TestManyServicesShareFewFetchesAndLittleMemory(t *testing.T) {
	t.Parallel()
	c, s := New(MaxBytes, MaxAge), server{resultAt: counter}
	var services []int
	for i := range 50 {
		services = append(services, i)
		c.Read(start, dayBefore(start.Add(-time.Hour-time.Duration(i)*time.Minute), i), s.fetch)
	}
	if perPoint := float64(c.Bytes()-50*bytesPerBlock) / float64(s.instants); perPoint > 2.2 {
		t.Errorf("%.1f bytes a point", perPoint)
	}
	s = server{resultAt: counter}
	c.Read(start.Add(6*day), dayBefore(start, services...), s.fetch)
	if s.calls > maxFetches || s.instants > 50*110 {
		t.Errorf("%d calls for %d instants", s.calls, s.instants)
	}
}

func TestASeriesHasOneMapInKeptAndFetchedInstants(t *testing.T) {
	t.Parallel()
	c := New(MaxBytes, MaxAge)
	s := server{resultAt: func(rules.Query, time.Time) rules.QueryResult {
		return rules.QueryResult{Samples: []rules.Sample{{Labels: map[string]string{"pod": "a"}}}}
	}}
	c.Read(start, dayBefore(start, 1), s.fetch)
	got := c.Read(start, dayBefore(start, 1), s.fetch)[0]
	if reflect.ValueOf(got[0].Samples[0].Labels).Pointer() != reflect.ValueOf(got[1439].Samples[0].Labels).Pointer() {
		t.Error("the maps differ")
	}
}

func TestKeysTellServersAndPodsApart(t *testing.T) {
	t.Parallel()
	keys := []Key{KeyOf(rules.Query{PrometheusName: "other", PromQLTemplate: `x{pod=~"$pods_of_revision"}`})}
	for _, name := range []string{"unused", "service", "environment", "revision", "due_at"} {
		key := KeyOf(rules.Query{PromQLTemplate: `x{pod=~"$pods_of_revision"}`, PlaceholderValues: map[string]string{name: "a"}})
		if slices.Contains(keys, key) {
			t.Errorf("%s makes no difference", name)
		}
		keys = append(keys, key)
	}
}
