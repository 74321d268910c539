package plantest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// RunBehind runs the script's first test with a proxy before its Prometheus, and returns the journal. Any plans replace the script's.
func (r Runner) RunBehind(ctx context.Context, script *Script, proxy func(rules.Sampler, func() time.Time) rules.Sampler, plans ...rules.Plan) (journal []watcher.Entry, err error) {
	config, errConfig := r.loadConfig(script)
	if len(plans) > 0 {
		config.plans = plans
	}
	run := &testRun{testedConfig: config, ctx: ctx, start: defaultStart, watchesByLane: map[rules.LaneID]*recordedWatch{}}
	archive := embedded.NewArchive(&run.samples)
	defer archive.Close() //nolint:errcheck // it has no files
	sampler, errSampler := newArchiveSampler(ctx, archive, config.plans)
	run.past = sampler.past
	run.simulation, err = simulation.New(ctx, simulation.Config{
		Start: run.start, Plans: config.plans, BuildRules: config.buildRules, Sampler: proxy(sampler, func() time.Time { return run.simulation.Now() }),
		OnMessage: func(channel string, m actions.Message) {
			run.messages = append(run.messages, sentMessage{Message: m, channel: channel})
		},
		OnEntry: func(entries []watcher.Entry) {
			journal = append(journal, entries[len(entries)-1])
			run.recordEntry(entries[len(entries)-1])
		},
	})
	err = errors.Join(errConfig, errSampler, err)
	for _, s := range slices.Concat(script.setup.steps, script.Tests[0].steps) {
		if err == nil {
			err = s.run(run)
		}
	}
	return journal, err
}

// DefaultStart is when the tests of RunBehind begin.
var DefaultStart = defaultStart

// RestartAfter makes the daemon crash after each step of the test that begins with these words.
func (t *Test) RestartAfter(words string) {
	for i, s := range t.steps {
		if strings.HasPrefix(s.text, words) {
			t.steps[i].run = func(r *testRun) error { return cmp.Or(s.run(r), r.simulation.Restart(r.ctx)) }
		}
	}
}
