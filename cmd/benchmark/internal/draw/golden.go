package draw

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// GoldenSeeds have their rulings on record, from FirstFullSeed on.
const GoldenSeeds = 1500

// hashesFrom divides a golden line. Rounding differs between kinds of processors, and so may what follows.
const hashesFrom = " | "

// Golden returns the release's line in testdata/golden.txt.
func (r Result) Golden() string {
	f := r.fingerprint
	outcome := cmp.Or(string(f.outcome), "open")
	if r.isRolledBack() {
		outcome = string(watcher.OutcomeRolledBack)
	}
	return fmt.Sprintf("%d %s/%s %s page=%s rollback=%s rule=%s guards=%s%sjournal=%08x sentences=%08x queries=%08x",
		r.release.seed, r.release.fault.name, r.release.distraction.name, outcome,
		harness.FormatSecond(r.outcome.PagedAt), harness.FormatSecond(r.outcome.RolledBackAt), f.rule, strings.Join(f.guards, ","),
		hashesFrom, f.journal, f.sentences, f.queries.Load())
}

// RulingOf returns a golden line without its hashes.
func RulingOf(line string) string {
	ruling, _, _ := strings.Cut(line, hashesFrom)
	return ruling
}

// fingerprint sums up a watch, so that two builds can be compared.
type fingerprint struct {
	outcome            watcher.WatchOutcome
	rule               string   // the last that decided a ruling
	guards             []string // all that limited one
	journal, sentences uint32
	queries            atomic.Uint32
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
