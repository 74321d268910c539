package life

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"regexp"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

// readAhead covers a rollout and a bake.
const readAhead = 33 * time.Minute

// Config says what to measure.
type Config struct {
	Seed          uint64
	Plain, Others int            // deployments of the plain rollout, and of each other world
	Worlds        *regexp.Regexp // by name
	Log           io.Writer      // gets a line about each deployment
}

// past is shared by several deployments, because reading it costs more than judging one.
type past struct {
	*scene
	number  int
	answers harness.Answers
}

// Run returns a page of Markdown.
func (c Config) Run(ctx context.Context) (string, error) {
	var results []result
	for _, w := range worlds {
		if c.Worlds.MatchString(w.name) {
			results = append(results, result{world: w})
		}
	}
	for number := range deploymentsPerPast(max(c.Plain, c.Others)) {
		pasts := map[service]past{}
		for i := range results {
			r := &results[i]
			if len(r.outcomes) == c.count(r.world) {
				continue
			}
			if pasts[r.service].scene == nil {
				pasts[r.service] = past{newPast(r.service, 2+number%3, c.stream("past", number)), number, harness.Answers{}}
			}
			if err := c.measure(ctx, r, pasts[r.service]); err != nil {
				return "", fmt.Errorf("%s: %w", r.name, err)
			}
		}
	}
	return formatPage(results, c.Seed), nil
}

// deploymentsPerPast is also the most pasts that so many deployments need.
func deploymentsPerPast(deployments int) int { return int(math.Ceil(math.Sqrt(float64(deployments)))) }

func (c Config) count(w world) int {
	switch {
	case w.group == ordinary:
		return c.Plain
	case w.service.layout == manyRoutes, w.service.neighbors > 2: // each costs as much as dozens of others
		return (c.Others + 7) / 8
	}
	return c.Others
}

// measure adds the deployments that follow one past.
func (c Config) measure(ctx context.Context, r *result, p past) error {
	plans, err := loadPlans(r.service)
	if err != nil {
		return err
	}
	count := c.count(r.world)
	for range min(deploymentsPerPast(count), count-len(r.outcomes)) {
		s := r.play(p.scene, c.stream(r.name, len(r.outcomes)))
		queries := harness.NewSampler(&s.store, p.answers, readAhead)
		o, err := s.judge(ctx, plans, queries)
		if err := cmp.Or(err, queries.Err()); err != nil {
			return err
		}
		r.outcomes = append(r.outcomes, o)
		fmt.Fprintf(c.Log, "%s, past %d, after %s: %q\n", r.name, p.number, o.pagedAfter, o.message)
	}
	return nil
}

// stream goes by name, so that a new world changes no other's figures.
func (c Config) stream(name string, number int) simulator.RandomStream {
	return simulator.NewRandomStream(c.Seed, uint64(crc32.ChecksumIEEE(fmt.Append(nil, name, number))))
}

func (w world) play(before *scene, random simulator.RandomStream) *scene {
	s := before.deploy(random)
	if w.script != nil {
		w.script(s)
	}
	s.play(0, s.endsAt, tick)
	return s
}
