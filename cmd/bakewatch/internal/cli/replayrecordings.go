package cli

import (
	"context"
	"time"

	"github.com/spf13/pflag"

	"github.com/bakewatch/bakewatch/cmd/internal/incidents"
	"github.com/bakewatch/bakewatch/watcher/replay"
)

// recordingOptions are the flags of replay --incidents.
type recordingOptions struct {
	recordingsDir                    string
	bakeDuration                     time.Duration
	evaluationInterval               time.Duration
	assumedHealthyDeploymentSchedule incidents.AssumedHealthyDeploymentSchedule
	falseAlarmRate                   string
}

func (r *recordingOptions) newFlagSet() *pflag.FlagSet {
	flags := pflag.NewFlagSet("recordings", pflag.ContinueOnError)
	flags.StringVar(&r.recordingsDir, "incidents", "", "replay this folder of request counts, without plans or Prometheus")
	flags.DurationVar(&r.bakeDuration, "bake", incidents.DefaultBakeDuration, "with --incidents: how long each deployment is watched")
	flags.DurationVar(&r.evaluationInterval, "interval", 0, "with --incidents: how often the rules are evaluated (default 1m, or the length of a row if that is shorter)")
	flags.DurationVar(&r.assumedHealthyDeploymentSchedule.Interval, "every", incidents.DefaultHealthyDeploymentInterval, "with --incidents: time between assumed healthy deployments; 0 assumes none")
	flags.DurationVar(&r.assumedHealthyDeploymentSchedule.RequiredHistory, "history", incidents.DefaultHistoryBeforeFirstDeployment, "with --incidents: how much must be recorded before the first assumed deployment")
	flags.StringVar(&r.falseAlarmRate, "false-alarms", "1 in 1000", "with --incidents: share of healthy deployments that may be flagged by chance")
	return flags
}

func (p *Program) replayRecordings(ctx context.Context, r recordingOptions) error {
	config, err := r.toReplayConfig()
	if err != nil {
		return err
	}
	recordings, err := incidents.LoadRecordingsWithDeployments(r.recordingsDir)
	if err != nil {
		return err
	}
	results, err := incidents.ReplayAllDeployments(ctx, config, recordings, r.assumedHealthyDeploymentSchedule)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return newUsageError("%w", err)
	}
	return p.printReplayResults(results)
}

// toReplayConfig checks the flags.
func (r recordingOptions) toReplayConfig() (replay.Config, error) {
	config := replay.Config{EvaluationInterval: r.evaluationInterval, BakeDuration: r.bakeDuration}
	if err := config.PlanFalseAlarmRate.UnmarshalText([]byte(r.falseAlarmRate)); err != nil {
		return config, newUsageError("--false-alarms: %w", err)
	}
	for name, length := range map[string]time.Duration{"bake": r.bakeDuration, "every": r.assumedHealthyDeploymentSchedule.Interval, "history": r.assumedHealthyDeploymentSchedule.RequiredHistory} {
		if length != 0 && length < time.Second || length == 0 && name == "bake" {
			return config, newUsageError("--%s: %s is too short", name, length)
		}
	}
	return config, nil
}
