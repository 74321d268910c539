package plantest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Status is how a test ended.
type Status string

// The statuses.
const (
	StatusPassed Status = "passed"
	StatusFailed Status = "failed" // an expectation wasn't met
	StatusError  Status = "error"  // the script or a plan has a mistake
)

// Result is the result of a test, or of a script that can't run.
type Result struct {
	File   string `json:"file"`
	Line   int    `json:"line,omitempty"`
	Name   string `json:"name,omitempty"` // empty: it is about the whole script
	Status Status `json:"status"`
	// Details begin with the file and line of what went wrong.
	Details  []string      `json:"details,omitempty"`
	Duration time.Duration `json:"-"`
}

// NewScriptErrorResult returns the result of a script that can't run.
func NewScriptErrorResult(path string, err error) Result {
	return Result{File: path, Status: StatusError, Details: strings.Split(err.Error(), "\n")}
}

// Runner runs scripts.
type Runner struct {
	// Catalog must not have DryRunRollback, which uses the network.
	Catalog configs.ComponentCatalog
	// FindDaemonConfigFile returns the daemon's file for a plan, or "".
	FindDaemonConfigFile func(planPath string) string
	// OnMessage is optional. It gets what each test's channels get, of all services.
	OnMessage func(test *Test, m actions.Message)
	// OnEntry is optional. It gets the journal of each test, and each entry before its messages.
	OnEntry func(watcher.Entry)
}

// RunScript runs the script's tests, each from a clean state, until ctx ends.
func (r Runner) RunScript(ctx context.Context, script *Script) (results []Result) {
	config, err := r.loadConfig(script)
	if err != nil {
		return []Result{NewScriptErrorResult(script.Path, err)}
	}
	for _, test := range script.Tests {
		startedAt := time.Now()
		status, details := runTest(ctx, config, script, test)
		if ctx.Err() != nil {
			break
		}
		results = append(results, Result{File: script.Path, Line: test.Line, Name: test.Name, Status: status, Details: details, Duration: time.Since(startedAt)})
	}
	return results
}

// testedConfig is what the tests of a script need from the plans and the daemon's file.
type testedConfig struct {
	plans                     []rules.Plan
	buildRules                func(rules.Plan) ([]rules.Rule, error)
	overallBudget             rules.OverallBudget
	channelNames, logChannels []string
	chatFilters               map[string]paging.Filter
	hasDaemonConfig           bool
	onMessage                 func(*Test, actions.Message)
	onEntry                   func(watcher.Entry)
}

func (r Runner) loadConfig(script *Script) (testedConfig, error) {
	paths := script.resolvePlanPaths()
	c := testedConfig{buildRules: r.Catalog.BuildRules, logChannels: []string{configs.LogChannelName}, onMessage: r.OnMessage, onEntry: r.OnEntry}
	var daemon *configs.DaemonConfig
	if file := r.FindDaemonConfigFile(paths[0]); file != "" {
		var problems configs.Problems
		if daemon, problems = configs.LoadDaemonConfig(file, r.Catalog); daemon == nil {
			return c, problems.WithoutWarnings()
		}
		c.hasDaemonConfig, c.channelNames = true, slices.Collect(maps.Keys(daemon.Channels))
		c.overallBudget = daemon.UnattendedRollbackBudgets.Overall()
		c.logChannels = append(c.logChannels, daemon.LogChannelNames()...)
		c.chatFilters = map[string]paging.Filter{}
		for name, channel := range daemon.Channels {
			if common, has := channel.CommonChannelOptions.(*actions.CommonChannelOptions); has {
				c.chatFilters[name] = common.Messages
			}
		}
	}
	plans, problems := configs.LoadAndCheckPlanFiles(paths, daemon, r.Catalog)
	if problems.HasErrors() {
		return c, errors.Join(problems.WithoutWarnings(), fmt.Errorf("%s: it needs valid plans; name them with lines such as: plan checkout.toml", script.Path))
	}
	for _, p := range plans {
		n := p.NotificationChannels
		c.channelNames = slices.Concat(c.channelNames, n.PagingChannels, n.ChatChannels, n.StakeholderChannels)
		p = r.Catalog.PlanWithReferenceServicesInRules(p, chooseEnvironment(p), plans)
		p.PrometheusName = cmp.Or(p.PrometheusName, "test")
		c.plans = append(c.plans, p)
	}
	c.channelNames = slices.Compact(slices.Sorted(slices.Values(c.channelNames)))
	return c, nil
}

// resolvePlanPaths returns the plans that the script names, or else the one that is named like it.
func (s *Script) resolvePlanPaths() (paths []string) {
	for _, path := range s.planPaths {
		if !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(s.Path), path)
		}
		paths = append(paths, path)
	}
	if len(paths) == 0 {
		return []string{strings.TrimSuffix(s.Path, filepath.Ext(s.Path)) + ".toml"}
	}
	return paths
}
