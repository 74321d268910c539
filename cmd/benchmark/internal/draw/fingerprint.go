package draw

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// fingerprint sums up a watch, so that two builds can be compared.
type fingerprint struct {
	outcome            watcher.WatchOutcome
	rule               string   // the last that decided a ruling
	guards             []string // all that limited one
	journal, sentences uint32
	queries            atomic.Uint32
}

func (f *fingerprint) String() string {
	return fmt.Sprintf("journal=%08x sentences=%08x queries=%08x", f.journal, f.sentences, f.queries.Load())
}

var (
	jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
	// The numbers of entries depend on the order in which lanes had their turn.
	entryNumber = regexp.MustCompile(`"(?:watch|about|question|paged_by)":\d+`)
)

func (f *fingerprint) addEntry(e watcher.Entry) {
	if e.Lane.Service != watched {
		return
	}
	f.outcome = cmp.Or(e.Outcome, f.outcome)
	if e.Ruling != nil {
		f.rule = cmp.Or(e.Ruling.DecidingRuleName, f.rule)
		if why := e.Ruling.DecidingEvaluation().Reasoning; why != nil {
			f.guards = slices.Compact(slices.Sorted(slices.Values(append(f.guards, why.Guards...))))
		}
	}
	e.Plan, e.WriteNonce, e.RollbackIntent = nil, "", nil // they have a temporary path, and keys that differ in each run
	e.TimesByHarm = false                                 // every watch has it
	text, err := json.Marshal(e)
	if err != nil {
		text = []byte(err.Error())
	}
	text = jsonString.ReplaceAllFunc(entryNumber.ReplaceAll(text, nil), func(value []byte) []byte {
		if !slices.Contains(value, ' ') {
			return value
		}
		f.sentences = crc32.Update(f.sentences, crc32.IEEETable, value)
		return nil
	})
	f.journal = crc32.Update(f.journal, crc32.IEEETable, text)
}

// hashingSampler adds up the hashes of all queries, so that their order doesn't matter.
type hashingSampler struct {
	rules.Sampler
	sum *atomic.Uint32
}

func (s hashingSampler) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	s.add(at, at, 0, queries)
	return s.Sampler.QueryInstant(ctx, at, queries)
}

func (s hashingSampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	s.add(from, to, step, queries)
	return s.Sampler.QueryRange(ctx, from, to, step, queries)
}

func (s hashingSampler) add(from, to time.Time, step time.Duration, queries []rules.Query) {
	for _, q := range queries {
		s.sum.Add(crc32.ChecksumIEEE(fmt.Append(nil, q.PromQLTemplate, q.PlaceholderValues, from.Unix(), to.Unix(), step)))
	}
}
