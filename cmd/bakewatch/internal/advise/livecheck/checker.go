package livecheck

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns/guessed"
	"github.com/bakewatch/bakewatch/rules"
)

// Prometheus answers queries, and lists what is in its index. *prometheus.Sampler implements it.
type Prometheus interface {
	rules.Sampler
	ListLabelNames(ctx context.Context, prometheusName, selector string, period rules.TimeRange) ([]string, error)
	ListLabelValues(ctx context.Context, prometheusName, label, selector string, period rules.TimeRange) ([]string, error)
}

// Checker checks plans. It is safe for concurrent use, and must not be copied.
type Checker struct {
	Prometheus Prometheus
	Now        func() time.Time
	// Presets say which metrics come from a proxy.
	Presets []configs.Preset
	// SkipsNotes spares Prometheus the costly queries that can't find a mistake.
	SkipsNotes bool
	// FindExecutorFactory and FindNotifier return those of the daemon's file by name; nil: they aren't asked.
	FindExecutorFactory func(name string) (actions.ExecutorFactory, error)
	FindNotifier        func(name string) (actions.Notifier, error)

	mu            sync.Mutex
	sharedAnswers map[string]sharedAnswer
	// timeoutsByExecutor has when each last didn't answer, so that a hundred plans wait once.
	timeoutsByExecutor map[string]time.Time
}

// CheckPlan checks a valid plan, with one request at a time.
func (c *Checker) CheckPlan(ctx context.Context, plan rules.Plan) []Finding {
	var findings []Finding
	for _, f := range slices.Concat(noteGuess(plan), c.checkRules(ctx, plan), c.checkExecutors(ctx, plan), c.checkChannels(ctx, plan)) {
		if !slices.Contains(findings, f) { // all rules find the same about [select]
			findings = append(findings, f)
		}
	}
	return findings
}

func noteGuess(plan rules.Plan) []Finding {
	guess, isFound := guessed.Find(plan)
	if !isFound {
		return nil
	}
	return []Finding{newFinding(LevelNote, "guess", "preset", "no preset fits, so Bakewatch guessed that %s", guess).
		withHint("a guess only tells chat, and check --explain shows how to make it a rule")}
}

func (c *Checker) checkRules(ctx context.Context, plan rules.Plan) (findings []Finding) {
	if plan.PrometheusName == "" || plan.WithoutGuesses().JudgesOnlyPods() {
		return nil
	}
	server := "prometheus." + plan.PrometheusName
	if _, err := c.askOnceForAllPlans(server, func() (string, error) { return "", c.probePrometheus(ctx, plan.PrometheusName) }); err != nil {
		f := newFinding(LevelUnknown, "prometheus", server+".url", "the rules that use [%s] were not checked: %s", server, describeQueryError(err))
		f.Err = err
		return []Finding{f}
	}
	for _, environment := range environmentsToCheck(plan) {
		findings = append(findings, c.checkRulesIn(ctx, plan, environment)...)
	}
	return findings
}

func (c *Checker) checkRulesIn(ctx context.Context, plan rules.Plan, environment string) (findings []Finding) {
	var checks []*ruleCheck
	for _, spec := range plan.Rules {
		check, err := c.newRuleCheck(ctx, plan, spec, environment)
		if err != nil {
			findings = append(findings, newUncheckedFinding(spec, err))
			continue
		}
		check.run()
		checks = append(checks, check)
	}
	if !c.SkipsNotes {
		checkCost(checks)
	}
	for _, check := range checks {
		findings = append(findings, check.findings...)
		if check.err != nil {
			findings = append(findings, newUncheckedFinding(check.spec, check.err))
		}
	}
	return findings
}

func newUncheckedFinding(spec rules.RuleSpec, err error) Finding {
	f := newFinding(LevelUnknown, "prometheus", "kind", "the rule was not fully checked: %s", describeQueryError(err))
	f.RuleName = spec.Name
	f.Err = err
	return f
}

// probePrometheus also fails for a server that has just started, where every name would seem wrong.
func (c *Checker) probePrometheus(ctx context.Context, name string) error {
	p := c.newProber(ctx, name)
	p.query("vector(1)")
	if !p.hadSeries(probe.Selector{Metric: "up"}) && len(p.listMetrics(probe.Selector{})) == 0 && p.err == nil {
		return errors.New("it has no series at all")
	}
	return p.err
}

func describeQueryError(err error) string {
	if failed, ok := errors.AsType[*rules.QueryError](err); ok {
		return "Prometheus gives no usable answer: " + failed.Err.Error()
	}
	return err.Error()
}

// environmentsToCheck returns only "", which stands for any, unless the plan's series depend on environments that it lists.
func environmentsToCheck(plan rules.Plan) []string {
	var texts []string
	for _, value := range plan.SeriesSelection.LabelMatchers {
		texts = append(texts, value)
	}
	for _, spec := range plan.Rules {
		texts = append(texts, string(spec.Options))
	}
	if len(plan.CoveredEnvironments) == 0 || !strings.Contains(strings.Join(texts, " "), "$environment") {
		return []string{""}
	}
	return plan.CoveredEnvironments
}

const sharedAnswerLifetime = 5 * time.Minute

type sharedAnswer struct {
	askedAt time.Time
	get     func() (string, error)
}

// askOnceForAllPlans keeps an answer for a while, so that a hundred plans wait once for a server that is away.
func (c *Checker) askOnceForAllPlans(question string, ask func() (string, error)) (string, error) {
	c.mu.Lock()
	answer, isKnown := c.sharedAnswers[question]
	if !isKnown || c.Now().Sub(answer.askedAt) > sharedAnswerLifetime {
		if c.sharedAnswers == nil {
			c.sharedAnswers = map[string]sharedAnswer{}
		}
		answer = sharedAnswer{askedAt: c.Now(), get: sync.OnceValues(ask)}
		c.sharedAnswers[question] = answer
	}
	c.mu.Unlock()
	return answer.get()
}
