package pastcache

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Key is equal for queries with the same results. It is a hash, because a template can be larger than its results.
type Key [sha256.Size]byte

// KeyOf ignores placeholders that the query doesn't use, so that releases of a service share their past.
func KeyOf(q rules.Query) Key {
	hash := sha256.New()
	_, _ = fmt.Fprintf(hash, "%q%d:%s", q.PrometheusName, len(q.PromQLTemplate), q.PromQLTemplate)
	for _, name := range slices.Sorted(maps.Keys(q.PlaceholderValues)) {
		if dependsOn(q.PromQLTemplate, name) {
			_, _ = fmt.Fprintf(hash, "%q%q", name, q.PlaceholderValues[name])
		}
	}
	return Key(hash.Sum(nil))
}

// dependsOn includes the values by which a sampler chooses pods.
func dependsOn(template, placeholder string) bool {
	isNamed := strings.Contains(template, "$"+placeholder)
	switch placeholder {
	case "service", "environment":
		return isNamed || strings.Contains(template, "$pods_")
	case promql.PodsRevision, promql.PodsDueAt:
		return isNamed || strings.Contains(template, "$"+promql.PodsOfRevision)
	}
	return isNamed
}

// mayReadLaterSamples is true if even the result of an old instant may change, as with `@ end()`.
func mayReadLaterSamples(q rules.Query) bool {
	return strings.Contains(q.PromQLTemplate, "@") || strings.Contains(q.PromQLTemplate, "offset -")
}

type entryKey struct {
	query Key
	grid
}

// grid numbers the instants phase, phase+step, … since 1970.
type grid struct{ step, phase time.Duration }

func (g grid) timeAt(instant int64) time.Time {
	return time.Unix(0, instant*int64(g.step)+int64(g.phase))
}

// span is the instants of a grid from first to before end.
type span struct{ first, end int64 }

func (s span) len() int64               { return s.end - s.first }
func (s span) overlaps(other span) bool { return s.first < other.end && other.first < s.end }

// cut returns those of the results of s that belong to a part of it.
func (s span) cut(results []rules.QueryResult, part span) []rules.QueryResult {
	return results[part.first-s.first : part.end-s.first]
}
