package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/remote"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func newAnnounceDeploymentCommand(p *Program) *cobra.Command {
	a := announceOptions{}
	cmd := &cobra.Command{
		Use:   "announce --service SERVICE --version VERSION",
		Short: "Announce a deployment, so that Bakewatch watches it",
		Long: `Announce a deployment, so that Bakewatch watches it. This prints the event's ID, for "bakewatch wait".
It returns as soon as NATS has stored the event, and warns if the daemon has no plan for it.

If a rollout fails after --step started, send --step failed. The watch then goes on, because
some instances may run the version. --step cancelled ends it.

Pages show --by, --commit, --change and --link. The label accept announces an intended slowdown,
if the plan has accept_by_label = ["latency"].`,
		Example: `  bakewatch announce --service checkout --version 2.4.0 --by ana --commit 9f3c2ab --change "Add tax ID to invoices"
  bakewatch announce --service checkout --version 2.4.0 --strategy canary --step stage --stage 25%
  bakewatch announce --service checkout --version 2.4.0 --label 'accept=latency 450ms'`,
		Args: requireExactArguments(),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, _ []string) error {
			deployment, err := a.validateAndBuildDeployment(p)
			if err != nil {
				return err
			}
			// The event gets the time at which NATS stores it. With this machine's clock, it could look outdated.
			undated := deployment
			undated.OccurredAt = time.Time{}
			subject, event, err := events.Encode(undated)
			if err != nil {
				return &exitError{exitCode: exitCodeUsage, err: err, hint: "nothing was sent"}
			}
			return p.withDaemonClient(cmd.Context(), func(daemon *daemonClient) error {
				return p.announceDeployment(cmd.Context(), daemon, deployment, subject, event)
			})
		}),
	}
	a.addFlags(cmd)
	p.addSigningKeyFlag(cmd)
	return p.addConnectionFlags(cmd)
}

func (p *Program) announceDeployment(ctx context.Context, daemon *daemonClient, d rules.Deployment, subject string, event []byte) error {
	looking, cancel := context.WithTimeout(ctx, preAnnounceCheckTimeout)
	defer cancel()
	if p.signingKey == nil && doesDaemonRequireSignedEvents(looking, daemon) {
		return withErrorHint(errors.New("the event wasn't sent, because the daemon only accepts signed events"),
			"sign it with --key FILE; the key must be in [trust.announcer.NAME] of the config file")
	}
	warning := describeWhyUnwatched(looking, daemon, d)
	daemonWarning, err := publishEvent(ctx, daemon, subject, event)
	if told := new(exitError); errors.As(err, &told) || remote.IsMisconfigured(err) {
		return err
	}
	if err != nil { // not wrapped, so that no other hint replaces this one
		return withErrorHint(errors.New(err.Error()), "the event may have been stored; to send it again without a second watch, add --id %s", d.EventID)
	}
	if daemonWarning != "" {
		warning = "Warning: " + daemonWarning
	}
	if warning != "" {
		fmt.Fprintln(p.stderr, replaceUnprintable(warning))
	}
	return p.printAnnouncedDeployment(d)
}

// stepFailed is sent as a cancellation with a failure status, like the failures that deployment tools report.
const stepFailed rules.DeploymentStep = "failed"

func listAnnouncedSteps() []rules.DeploymentStep {
	return append(rules.AllDeploymentSteps(), stepFailed)
}

// announceOptions are the flags of announce.
type announceOptions struct {
	rules.Deployment
	stepFlag, strategyFlag string
	reversibleFlag         string
	plannedAt, committedAt string

	internalInstructions, userInstructions string
}

func (a *announceOptions) addFlags(cmd *cobra.Command) {
	a.addReleaseFlags(cmd)
	flags := cmd.Flags()
	flags.Lookup("version").Usage = "version that goes live, or VERSION+config.NAME for a change of settings; for --step rolled-back, the version that is live again (required)"
	flags.StringVar(&a.EventID, "id", "", "ID of the event (default: random); events with the same ID, step and stage count once")
	flags.StringVar(&a.stepFlag, "step", string(rules.DeploymentFinished), "what happened: "+rules.JoinOr(listAnnouncedSteps()))
	flags.StringVar(&a.StageName, "stage", "", "stage of the rollout, such as 25%")
	flags.BoolVar(&a.ShouldWatchAgain, "retry", false, "watch the version again although it is already live")
}

// addVersionFlags adds the flags that name a lane and a version.
func (a *announceOptions) addVersionFlags(cmd *cobra.Command) {
	a.stepFlag = string(rules.DeploymentFinished)
	flags := cmd.Flags()
	flags.StringVarP(&a.Service, "service", "s", "", "service (required)")
	flags.StringVarP(&a.Version, "version", "v", "", "version (required)")
	flags.StringVarP(&a.Environment, "environment", "e", "production", "environment")
	flags.StringVar(&a.FeatureFlag, "flag", "", "name of the feature flag, for feature-toggle")
	for _, required := range []string{"service", "version"} {
		_ = cmd.MarkFlagRequired(required) // fails only for an unknown flag
	}
}

// addReleaseFlags adds the flags that name and describe a release. `announce` and `ready` share them.
func (a *announceOptions) addReleaseFlags(cmd *cobra.Command) {
	a.addVersionFlags(cmd)
	flags := cmd.Flags()
	flags.StringVar(&a.strategyFlag, "strategy", string(rules.StrategyRolling), "how it is deployed: "+rules.JoinOr(rules.AllDeploymentStrategies()))
	flags.StringVar(&a.Slot, "slot", "", "slot of the new version, for blue-green")
	flags.StringVar(&a.Cohort, "cohort", "", "users who have the flag on, for feature-toggle")
	flags.StringVar(&a.PreviousVersion, "previous", "", "previous version, if Bakewatch doesn't know it")
	flags.StringVar(&a.DeployedBy, "by", "", "who deploys; that person can't approve it or vote to keep it")
	flags.StringSliceVar(&a.Authors, "author", nil, "who wrote the release; can be repeated, and can't vote keep either")
	flags.StringVar(&a.Release, "release", "", "release that this deployment is part of; one vote can answer for all of it")
	flags.StringVar(&a.reversibleFlag, "reversible", "", "true or false: whether it can be rolled back (default: what the plan says)")
	flags.StringVar(&a.Commit, "commit", "", "commit")
	flags.StringVar(&a.Artifact, "artifact", "", "artifact, such as a package URL")
	flags.StringToStringVar(&a.Labels, "label", nil, "label as NAME=VALUE; can be repeated")
	flags.StringToStringVar(&a.Links, "link", nil, "link as NAME=URL, shown in notifications; can be repeated")
	flags.StringVar(&a.Notes, "notes", "", "release notes, as free text")
	flags.StringVar(&a.plannedAt, "planned-at", "", "when it should go live, such as 2026-11-23T10:00:00Z; for reports")
	flags.StringVar(&a.committedAt, "committed-at", "", "when it was committed, as from git log -1 --format=%cI; for reports")
	flags.StringArrayVar(&a.KnownIssues, "known-issue", nil, "what is known not to work; can be repeated")
	flags.StringVar(&a.Goal, "goal", "", "what the release should achieve")
	flags.StringVar(&a.ReleaseOwner, "owner", "", "who is responsible for the release")
	flags.StringArrayVar(&a.Risks, "risk", nil, "what could go wrong; can be repeated")
	flags.StringArrayVar(&a.Changes, "change", nil, "what changed; can be repeated")
	flags.StringVar(&a.internalInstructions, "internal-instructions", "", "what internal teams need to do")
	flags.StringVar(&a.userInstructions, "user-instructions", "", "what users need to do")
}

// validateAndBuildDeployment returns the deployment that the flags describe, or an error for invalid
// ones. The daemon checks events as well, but its errors only appear among the dead letters.
func (a *announceOptions) validateAndBuildDeployment(p *Program) (rules.Deployment, error) {
	d := a.Deployment
	d.Step, d.Strategy = rules.DeploymentStep(a.stepFlag), rules.DeploymentStrategy(a.strategyFlag)
	d.OccurredAt = p.now().UTC()
	if d.Step == stepFailed {
		d.Step, d.FailureStatus = rules.DeploymentCancelled, string(stepFailed)
	}
	if !slices.Contains(rules.AllDeploymentSteps(), d.Step) {
		return d, newUsageError("unknown --step %q: use %s", a.stepFlag, rules.JoinOr(listAnnouncedSteps()))
	}
	if a.internalInstructions != "" || a.userInstructions != "" {
		d.InstructionsByAudience = map[string]string{rules.AudienceInternal: a.internalInstructions, rules.AudienceUsers: a.userInstructions}
		maps.DeleteFunc(d.InstructionsByAudience, func(_, text string) bool { return text == "" })
	}
	if d.Strategy != "" && !slices.Contains(rules.AllDeploymentStrategies(), d.Strategy) {
		return d, newUsageError("unknown --strategy %q: use %s", a.strategyFlag, rules.JoinOr(rules.AllDeploymentStrategies()))
	}
	if d.Strategy == rules.StrategyFeatureToggle && d.FeatureFlag == "" {
		return d, newUsageError("--strategy feature-toggle needs --flag")
	}
	d, err := a.readAsEvent(d)
	if err != nil {
		return d, &exitError{exitCode: exitCodeUsage, err: err, hint: "nothing was sent"}
	}
	if len(d.Repairs) > 0 {
		fmt.Fprintln(p.stderr, d.Repairs.AppendTo("Warning:"))
	}
	d.EventID = cmp.Or(a.EventID, generateEventID(d))
	return d, nil
}

// readAsEvent checks and repairs the flags as the daemon would.
func (a *announceOptions) readAsEvent(d rules.Deployment) (rules.Deployment, error) {
	d.EventID = cmp.Or(d.EventID, "valid") // a generated ID would contain an invalid name, and be reported instead
	data, err := json.Marshal(d)
	var fields map[string]json.RawMessage
	if err = cmp.Or(err, json.Unmarshal(data, &fields)); err != nil {
		return d, err
	}
	for key, text := range map[string]string{"reversible": a.reversibleFlag, "planned_at": a.plannedAt, "committed_at": a.committedAt} {
		if text == "true" || text == "false" {
			fields[key] = json.RawMessage(text)
		} else if text != "" {
			fields[key], _ = json.Marshal(text) // a string can't fail
		}
	}
	data, _ = json.Marshal(fields) // it was read from JSON
	event, err := events.Reader{}.ReadRecorded(events.Message{Data: data})
	event.Deployment.EventSource = ""
	return event.Deployment, err
}

// generateEventID returns an ID such as "checkout-2.4.0-rdspau66zn".
func generateEventID(d rules.Deployment) string {
	name := d.Service + "-" + d.Version
	return fmt.Sprintf("%.100s-%.10s", name, strings.ToLower(rand.Text()))
}

// isGeneratedEventID reports whether generateEventID made the ID for this version, in any spelling.
func isGeneratedEventID(id, service, version string) bool {
	random, ok := strings.CutPrefix(id, fmt.Sprintf("%.100s-", service+"-"+version))
	announced, isOfService := strings.CutPrefix(id[:max(0, strings.LastIndexByte(id, '-'))], service+"-")
	return ok && random != "" && !strings.Contains(random, "-") || isOfService && rules.IsSameVersion(announced, version)
}

// preAnnounceCheckTimeout is short, because the checks before an announcement must not delay a pipeline.
const preAnnounceCheckTimeout = 2 * time.Second

// describeWhyUnwatched returns a warning if the event will lead to no watch. Without an answer it returns "".
func describeWhyUnwatched(ctx context.Context, daemon *daemonClient, d rules.Deployment) string {
	if plans, ok := daemon.desk.(interface {
		FetchMissingPlan(context.Context, rules.LaneID) string
	}); ok {
		if text := plans.FetchMissingPlan(ctx, d.LaneID()); text != "" {
			return "Warning: " + text
		}
	}
	hasFailed := d.FailureStatus != ""
	if d.ShouldWatchAgain || d.Step == rules.DeploymentCancelled && !hasFailed {
		return ""
	}
	lanes, err := daemon.desk.ListLanes(ctx)
	var lane watcher.LaneView
	if i := slices.IndexFunc(lanes, func(l watcher.LaneView) bool { return l.Lane == d.LaneID() }); i >= 0 {
		lane = lanes[i]
	}
	switch {
	case err != nil:
	case lane.OpenWatch != nil:
		w := lane.OpenWatch
		isRepeat := rules.IsSameVersion(w.Version, d.Version) && w.EventID != d.EventID && !w.BakeEndsAt.IsZero() && w.RollbackDecision == nil
		if isRepeat && !hasFailed && !lane.IsLiveVersionUnannounced {
			return fmt.Sprintf("%s is already being watched in %s, so this counts as a repeat. %s", d.Version, d.Environment, adviseOnRepeat(d))
		}
	case hasFailed:
		return "A failed rollout is watched only if you announced it first, with --step started."
	case rules.IsSameVersion(lane.LiveVersion, d.Version) && !lane.IsLiveVersionUnannounced && !lane.IsLiveVersionUnwatched:
		return fmt.Sprintf("%s is already live in %s, so it isn't watched again. To watch it, add --retry. %s", d.Version, d.Environment, adviseOnRepeat(d))
	}
	return ""
}

// doesDaemonRequireSignedEvents reports whether the daemon refuses unsigned events. Without an answer it is false.
func doesDaemonRequireSignedEvents(ctx context.Context, daemon *daemonClient) bool {
	about, err := daemon.fetchClientSignatureRequirements(ctx)
	return err == nil && about.RequiresSignedChangeRequests
}

func publishEvent(ctx context.Context, daemon *daemonClient, subject string, event []byte) (warning string, err error) {
	ctx, cancel := withDaemonRequestTimeout(ctx)
	defer cancel()
	return daemon.publishEvent(ctx, subject, event)
}

func (p *Program) printAnnouncedDeployment(d rules.Deployment) error {
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(d)
	}
	out := p.newTerminalPrinter()
	out.printLine(noStyle, "%s", d.EventID)
	if out.isTerminal {
		out.printLine(faintStyle, "To see how it goes: bakewatch show %s", d.EventID)
		out.printLine(faintStyle, "To wait for the result: bakewatch wait %s", d.EventID)
	}
	return nil
}

func adviseOnRepeat(d rules.Deployment) string {
	if deployed.IsIrreversible(d) {
		return "It marks that deployment as irreversible."
	}
	version, settings := rules.SplitConfiguration(d.Version)
	if settings != "" {
		return "If the settings have changed again, give them a new name."
	}
	return "To have a change of settings watched, announce it as " + rules.NameConfiguration(version, "NAME") + "."
}
