package survey

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/configs"
)

// HasPreset is false if all metrics are guessed, or if there are only instances.
func (c *Candidate) HasPreset() bool { return c.Preset.Name != "" }

func (c *Candidate) requestsMetric() string {
	requests, _ := probe.ParseSelector(c.Preset.RequestsSelector) // parseInstrumentation has checked it
	return requests.Metric
}

// presetFor returns a preset without a name, so that a guess is examined like any instrumentation.
func (s Survey) presetFor(g Guess) configs.Preset {
	p := configs.Preset{RequestsSelector: g.Requests, ErrorsSelector: g.Errors, HistogramSelector: g.Histogram}
	if i := slices.IndexFunc(s.Presets, func(p configs.Preset) bool { return p.Name == shapes.ProbesOf }); i >= 0 {
		p.SeriesSelection.RouteLabels = slices.Concat(shapes.RouteLabels, shapes.OtherRouteLabels)
		p.SeriesSelection.UsualProbes = s.Presets[i].SeriesSelection.UsualProbes
	}
	return p
}

func (s Survey) examineGuesses(ctx context.Context, targets []*Candidate) {
	for _, c := range targets {
		c.Guess, c.examples = c.inventory.guess(), seriesHistory{}
		if requests := c.inventory.counters[c.Guess.Requests]; requests != nil {
			c.statuses = requests.statuses
		}
	}
	s.examineAlike(ctx, targets)
	s.preferVersionedDurations(ctx, targets)
}

// preferVersionedDurations counts requests by their histogram if only that has the version. A failed query costs no plan.
func (s Survey) preferVersionedDurations(ctx context.Context, targets []*Candidate) {
	var trials []*Candidate
	originals := map[*Candidate]*Candidate{}
	for _, c := range filter(targets, (*Candidate).mayCountByDurations) {
		trial := c.unexamined()
		trial.Guess = c.Guess
		trial.Guess.Requests = c.Guess.Histogram + "_count"
		trial.statuses = c.inventory.counters[trial.Guess.Requests].statuses
		trial.Guess.Errors, _ = selectErrors(probe.Selector{Metric: trial.Guess.Requests}, trial.statuses, guessedStatuses)
		losesErrors := c.Guess.Errors != "" && trial.Guess.Errors == ""
		if !losesErrors {
			trials = append(trials, trial)
			originals[trial] = c
		}
	}
	s.examineAlike(ctx, trials)
	for _, trial := range trials {
		if trial.err == nil && trial.hasAnyVersion() {
			*originals[trial] = *trial
		}
	}
}

// mayCountByDurations is true of a guess without a version, whose histogram counts the same requests again.
func (c *Candidate) mayCountByDurations() bool {
	g, count := c.Guess, c.Guess.Histogram+"_count"
	isSameWork := splitWords(count).subject() == splitWords(g.Requests).subject()
	isSecondCounter := c.inventory.counters[count] != nil && count != g.Requests
	return !c.hasAnyVersion() && len(g.MoreErrors) == 0 && isSameWork && isSecondCounter
}

// unexamined returns a copy that has only what selects the candidate, and its inventory.
func (c *Candidate) unexamined() *Candidate {
	return &Candidate{
		Labels: maps.Clone(c.Labels), ServiceLabel: c.ServiceLabel, Match: maps.Clone(c.Match),
		serviceName: c.serviceName, inventory: c.inventory, isOwnJob: c.isOwnJob, err: c.err,
	}
}

// examineAlike lets guesses with the same metrics share their queries. Either all are behind proxies, or none.
func (s Survey) examineAlike(ctx context.Context, targets []*Candidate) {
	alike := map[[2]string][]*Candidate{}
	for _, c := range targets {
		c.Preset, c.ErrorsSelector = s.presetFor(c.Guess), c.Guess.Errors
		c.Preset.IsShared = c.Proxy != ""
		key := [2]string{c.Guess.Requests, c.Guess.Histogram}
		alike[key] = append(alike[key], c)
	}
	for _, group := range alike {
		if group[0].Guess.Requests == "" {
			s.surveyOfTargets().examineProcesses(ctx, group)
			continue
		}
		i, err := parseInstrumentation(group[0].Preset)
		for _, c := range group {
			c.err = cmp.Or(c.err, err)
		}
		presetSurvey{s, i}.examine(ctx, group)
	}
	for _, c := range targets {
		if !c.HasHistogram {
			c.Guess.Histogram = ""
		}
	}
}

// replaceGuessedProbes guesses again where the first guess has counted only probes, and another counter has results.
func (s Survey) replaceGuessedProbes(ctx context.Context, targets []*Candidate) {
	var again []*Candidate
	for _, c := range filter(targets, func(c *Candidate) bool { return c.HasOnlyProbes && c.err == nil }) {
		c.inventory.dropProbes(c.Guess.Requests)
		if c.inventory.guess().Errors != "" {
			*c = Candidate{Labels: c.Labels, ServiceLabel: c.ServiceLabel, Match: c.Match, serviceName: c.serviceName, inventory: c.inventory}
			again = append(again, c)
		}
	}
	s.examineGuesses(ctx, again)
}

// guessMissingHistograms is for services with a preset's counter, but their own name for durations. A failed query costs no plan.
func (p presetSurvey) guessMissingHistograms(ctx context.Context, candidates []*Candidate) {
	if p.preset.IsShared || p.preset.IsSidecar || p.preset.IsUserDefined {
		return
	}
	lacking := filter(candidates, func(c *Candidate) bool { return c.err == nil && !c.HasHistogram && !c.HasUnversionedHistogram })
	p.readInventories(ctx, lacking)
	for _, c := range lacking {
		p.histogram = probe.Selector{Metric: c.inventory.guessHistogram(p.requests.Metric)}
		p.findHistograms(ctx, batch{c})
		if c.HasHistogram {
			c.Guess.Histogram = p.histogram.Metric
		}
		c.HasUnversionedHistogram, c.err = false, nil
	}
}

// UnusualRouteLabels returns the labels with the routes of a guess, unless a plan finds them by itself.
func (c *Candidate) UnusualRouteLabels() []string {
	isPresent := func(label string) bool { return c.ExampleValue(label) != "" }
	if c.Guess.Requests == "" || !slices.ContainsFunc(shapes.OtherRouteLabels, isPresent) {
		return nil
	}
	return filter(c.Preset.SeriesSelection.RouteLabels, isPresent)
}
