package read

import (
	"errors"
	"strconv"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// subject is a part of the picture that can be unknown by itself.
type subject uint8

const (
	aboutAnswers subject = iota
	aboutCallers
	aboutBuckets
	aboutSums
	aboutNative
	aboutProxy
	aboutMembers
	aboutTargets
	aboutPods
	aboutUsage
	aboutFalls
	aboutHosts
	aboutPulse
)

// topic is what a query is about. Feeds of one topic share their queries.
type topic struct {
	subject  subject
	group    groups // that the server selects; 0: all versions
	isSplit  bool
	division picture.Division
}

// feed is an expression, and what to do with each of its samples.
type feed struct {
	topic
	expr string
	add  func(rules.Sample)
	// isAlone keeps it from making other feeds slow, or impossible to merge with those of other services.
	isAlone bool
}

// query is several feeds in one request, so they are answered by the same replica.
type query struct {
	topic
	rules.CompactQuery
	adds []func(rules.Sample)
}

const (
	// feedLabel has the number of a sample's feed. The first has none, because it is the largest and a label costs CPU.
	feedLabel = "bakewatch_feed"
	// maxJoinedBytes keeps a query under 2 kB with the values of its placeholders.
	maxJoinedBytes = 1800
)

// join turns feeds into as few queries as it can. All are optional.
func (s *service) join(feeds []feed) (queries []query) {
	for len(feeds) > 0 {
		first := feeds[0]
		text, adds := first.expr, []func(rules.Sample){first.add}
		for _, f := range feeds[1:] {
			more := " or " + withLabel(f.expr, feedLabel, strconv.Itoa(len(adds)))
			if f.topic != first.topic || f.isAlone || first.isAlone || len(text)+len(more) > maxJoinedBytes {
				break
			}
			text += more
			adds = append(adds, f.add)
		}
		q := rules.Query{PrometheusName: s.Prometheus, PromQLTemplate: text, PlaceholderValues: s.values(first.group), IsOptional: true}
		queries = append(queries, query{first.topic, rules.CompactQueries([]rules.Query{q})[0], adds})
		feeds = feeds[len(adds):]
	}
	return queries
}

// deliver hands each sample to its feed.
func (q *query) deliver(samples []rules.Sample) {
	for _, one := range samples {
		number := 0
		if text := one.Labels[feedLabel]; text != "" {
			number, _ = strconv.Atoi(text)
		}
		if number >= 0 && number < len(q.adds) {
			q.adds[number](one)
		}
	}
}

func expand(queries []query) []rules.Query {
	all := make([]rules.Query, len(queries))
	for i := range queries {
		all[i] = queries[i].Expand()
	}
	return all
}

// errNotAsked stands for a result that the caller left out.
var errNotAsked = rules.NewQueryError(rules.QueryResultWrongType, "a query has no result")

func resultAt(results []rules.QueryResult, i int) rules.QueryResult {
	if i >= len(results) {
		return rules.QueryResult{Err: errNotAsked}
	}
	return results[i]
}

func isTooLarge(err error) bool {
	failed, isKnown := errors.AsType[*rules.QueryError](err)
	return isKnown && failed.Reason == rules.QueryResultTooLarge
}

// maxAmount is more than a float counts exactly.
const maxAmount = 1e15

// isAmount is false for NaN too.
func isAmount(x float64) bool { return x >= 0 && x <= maxAmount }
