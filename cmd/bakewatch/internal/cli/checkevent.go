package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

// eventCheckOptions are the flags of check --event.
type eventCheckOptions struct {
	file, sourceName, subject, query string
	headers                          []string
}

func (o *eventCheckOptions) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.file, "event", "", "show how the payload in this `FILE` is read; - is standard input")
	cmd.Flags().StringVar(&o.sourceName, "source", "", "with --event: the `NAME` of its [events.NAME] (default: the one that reads it best)")
	cmd.Flags().StringVar(&o.subject, "subject", "", "with --event: the NATS subject on which it arrives")
	cmd.Flags().StringVar(&o.query, "query", "", "with --event: the URL's parameters, such as env=staging")
	cmd.Flags().StringArrayVarP(&o.headers, "header", "H", nil, "with --event: a header, as `NAME:VALUE`")
}

func (o eventCheckOptions) readMessage(stdin io.Reader) (in events.Message, err error) {
	in = events.Message{SourceName: o.sourceName, Subject: o.subject, Headers: map[string][]string{}}
	for _, header := range o.headers {
		name, value, ok := strings.Cut(header, ":")
		if !ok {
			return in, fmt.Errorf("write --header as NAME:VALUE, not %q", header)
		}
		in.Headers[name] = append(in.Headers[name], strings.TrimSpace(value))
	}
	if in.Query, err = url.ParseQuery(o.query); err != nil {
		return in, fmt.Errorf("--query: %w", err)
	}
	if o.file == "-" {
		in.Data, err = userfile.ReadAll("standard input", stdin, events.MaxMessageBytes)
	} else {
		in.Data, err = userfile.ReadBytes(o.file, events.MaxMessageBytes)
	}
	return in, err
}

// checkEvent prints how the daemon would read a payload. It fails if the event would be a dead letter.
func (p *Program) checkEvent(cmd *cobra.Command, c configCheckOptions) error {
	in, err := c.event.readMessage(cmd.InOrStdin())
	if err != nil {
		return newUsageError("%w", err)
	}
	loaded := configs.LoadedConfig{DaemonConfig: &configs.DaemonConfig{Events: configs.ShippedEventCatalog()}}
	hasConfig := c.daemonConfigFile != "" || fileExists(DefaultDaemonConfigFile)
	if hasConfig {
		daemon, problems := settings.LoadDaemonConfigWithinPlanLimit(cmp.Or(c.daemonConfigFile, DefaultDaemonConfigFile), NewComponentCatalog())
		if daemon == nil {
			return p.printConfigCheckResultAndReturnFailure(configCheckResult{problems: problems}, c)
		}
		loaded.DaemonConfig = daemon
		loaded.PlansInForce, _ = configs.LoadConfiguredPlans(daemon, NewComponentCatalog())
	}
	reader := events.Reader{Catalog: loaded.DaemonConfig.Events, ResolveAliases: loaded.ResolveAliases}
	event, err := reader.ReadRecorded(in)
	out, d := cmd.OutOrStdout(), event.Deployment
	printEventSource(out, event)
	if nothing, ok := errors.AsType[*events.NothingToWatchError](err); ok {
		fmt.Fprintf(out, "Ignored: %s\n", toPrintableLine(nothing.Reason))
		return nil
	}
	if d.Version != "" {
		printEventFields(out, event)
	}
	if err != nil && in.Subject == "" && in.SourceName == "" {
		return fmt.Errorf("refused: %w\nTo say where the event arrives, add --source or --subject", err)
	} else if err != nil {
		return fmt.Errorf("refused: %w", err)
	}
	printEventRepairs(out, event)
	if hasConfig {
		fmt.Fprintln(out, toPrintableLine(describePlanOfEvent(loaded, d)))
	}
	if d.FailureStatus != "" {
		fmt.Fprintln(out, "The deployment failed, so this event starts no watch.")
	}
	if err := events.CheckEventTime(cmp.Or(d.OccurredAt, time.Now()), time.Now()); err != nil {
		fmt.Fprintf(out, "Sent now, it would be refused: %v\n", err)
	}
	return nil
}

func printEventRepairs(out io.Writer, e events.Event) {
	for _, field := range slices.Sorted(maps.Keys(e.Deployment.Repairs)) {
		fmt.Fprintf(out, "Warning: invalid values in %s were %s (from %s)\n", field, e.Deployment.Repairs[field], cmp.Or(e.OriginsByField[field], "body."+field))
	}
}

func printEventSource(out io.Writer, e events.Event) {
	source := "none"
	if e.Source != nil {
		source = "[events." + e.Source.Name + "]"
	}
	fmt.Fprintf(out, "Source:  %s\n", source)
	if e.ReadingName != "" {
		fmt.Fprintf(out, "Reading: %s\n", e.ReadingName)
	}
}

func printEventFields(out io.Writer, e events.Event) {
	e.Deployment.UnknownFieldsByName, e.Deployment.FailureStatus, e.Deployment.Repairs = nil, "", nil
	var fields map[string]json.RawMessage
	encoded, _ := json.Marshal(e.Deployment) // it was read from JSON
	_ = json.Unmarshal(encoded, &fields)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nFIELD\tVALUE\tFROM")
	for _, name := range append([]string{"service", "environment", "version", "step"}, slices.Sorted(maps.Keys(fields))...) {
		if value, ok := fields[name]; ok && string(value) != `""` {
			fmt.Fprintf(table, "%s\t%s\t%s\n", name, strings.Trim(string(value), `"`), cmp.Or(e.OriginsByField[name], "body."+name))
			delete(fields, name)
		}
	}
	fmt.Fprintln(table)
	table.Flush()
}

func describePlanOfEvent(loaded configs.LoadedConfig, d rules.Deployment) string {
	if plan, ok := loaded.PlanForServiceAndEnvironment(d.Service, d.Environment); ok {
		return "Plan: " + plan.File
	}
	return strings.TrimSpace("No plan matches. " + loaded.SuggestPlanFor(d))
}
