//go:build long

package plantest_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
)

// spell is a passing failure. It begins and ends some queries after its times, so that either can fall between any two.
type spell struct {
	from, until               time.Duration
	sparedFirst, hitAfterward int
	hits                      func(query string, from, now time.Duration) bool
	mu                        sync.Mutex
}

const (
	// queriesOfPast are about those that a watch sends at its start.
	queriesOfPast = 40
	// spellsEnd cuts all spells short. It is after the bake's end, so that some meet that.
	spellsEnd = 8 * time.Minute
)

func (s *spell) fails(query string, from, now time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case now < s.from, now >= spellsEnd:
		return false
	case s.sparedFirst > 0:
		s.sparedFirst--
		return false
	case now >= s.until:
		s.hitAfterward--
	}
	return s.hitAfterward >= 0 && s.hits(query, from, now)
}

func oneOf[T comparable](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// drawSpells lets one follow another closely, while the rules start over.
func drawSpells(t *testing.T, r *rand.Rand) (servers []*badServer) {
	t.Helper()
	upTo := func(d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))).Truncate(time.Second) }
	from := oneOf(r, 0, 0, upTo(time.Minute), upTo(6*time.Minute))
	for range 1 + r.IntN(3) {
		share := oneOf(r, 1, 1, 0.5, 0.1)
		s := &spell{
			from: from, until: from + oneOf(r, 0, upTo(time.Minute), upTo(3*time.Minute)),
			sparedFirst: oneOf(r, 0, r.IntN(queriesOfPast)), hitAfterward: r.IntN(queriesOfPast),
			hits: failsAtRandom(r.Uint64(), share),
		}
		server := &badServer{fails: s.fails}
		server.reason = oneOf(r, rules.QueryResultPartial, rules.QueryResultPartial, rules.QueryResultTooLarge, rules.QueryInvalid, rules.QueryTimedOut)
		if server.reason == rules.QueryResultPartial {
			lost := oneOf(r, "200", "500", "none")
			server.lacks = func(one rules.Sample) bool { return one.Labels["code"] == lost }
		}
		t.Logf("%v for a share of %v, from %v and %d queries until %v and %d", server.reason, share, s.from, s.sparedFirst, s.until, s.hitAfterward)
		servers = append(servers, server)
		from = s.until + upTo(time.Minute)
	}
	return servers
}

func TestFailuresBetweenAnyTwoQueriesChangeNoOutcome(t *testing.T) {
	releases := []struct{ name, series, want string }{
		{"healthy", replacedInPlace(0, 0), "passed"},
		{"failing", replacedInPlace(20, 0), "rolled back"},
		{"slow", replacedInPlace(0, 40), "rolled back"},
		{"crashing", replacedInPlace(0, 0) + crashLoop, "rolled back"},
	}
	for seed := range testsize.Choose(40, 1000) {
		c, hasLabel := releases[seed/2%len(releases)], seed%2 == 0
		t.Run(fmt.Sprint(seed, " ", c.name), func(t *testing.T) {
			t.Parallel()
			series, selection := c.series, selectsVersion
			if !hasLabel {
				series, selection = strings.ReplaceAll(series, "version=", "pod="), ""
			}
			servers := drawSpells(t, rand.New(rand.NewPCG(uint64(seed), 0)))
			got, after := findDecision(watchBehind(t, servers, series, "advance 14m", selection))
			if got != c.want {
				t.Errorf("%q after %s, want %q", got, after, c.want)
			}
		})
	}
}
