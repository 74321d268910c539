package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/disarm"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// rollbackArmingOptions are the flags of disarm and arm.
type rollbackArmingOptions struct {
	service, owner, personName, disarmedReason string
	useLocalDisarmFile, allowUnknownService    bool
	clearsDamage                               bool
	disarmFile                                 string
	disarmDuration                             rules.Duration
}

func newDisarmRollbacksCommand(p *Program) *cobra.Command {
	a := rollbackArmingOptions{disarmDuration: rules.Duration(authority.EmergencyDisarmDuration)}
	cmd := &cobra.Command{
		Use:   "disarm",
		Short: "Forbid rollbacks, for all services, a team's or one; Bakewatch only notifies you",
		Long: `Forbid rollbacks, for all services or one. Bakewatch continues to watch, but only notifies you.
--owner disarms a team, including the services that it gets later.
Every affected team is notified. This expires after 4 hours. Only people in the config file's
arm_groups may disarm for longer, or arm again. If anyone else disarms all services, they are paged.

If NATS is down, use --local on the daemon's machine. It creates the file "disarm" in the daemon's
store or, with an external NATS, next to the config file. Nothing is rolled back while that file
exists, and it doesn't expire.`,
		Example: `  bakewatch disarm --reason "moving the database"
  bakewatch disarm --service checkout --for 30m --reason "load test"
  bakewatch disarm --local --reason "NATS is down"`,
		Args: requireExactArguments(),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("owner") && a.owner == "" {
				return errEmptyOwner
			}
			if a.useLocalDisarmFile || a.disarmFile != "" {
				return p.writeDisarmFileAndPrintReport(a)
			}
			if a.disarmDuration <= 0 {
				return newUsageError("--for must be longer than 0s")
			}
			return p.withDaemonClient(cmd.Context(), func(daemon *daemonClient) error { return p.disarmRollbacks(cmd.Context(), daemon, a) })
		}),
	}
	a.addFlags(p, cmd)
	cmd.Flags().StringVar(&a.disarmedReason, "reason", "", "why; shown in notifications")
	cmd.Flags().Var(&a.disarmDuration, "for", "how long, such as 30m or 2d")
	cmd.MarkFlagsMutuallyExclusive("for", "local")
	cmd.MarkFlagsMutuallyExclusive("for", "file")
	_ = cmd.MarkFlagRequired("reason") // fails only for an unknown flag
	return p.addConnectionFlags(cmd)
}

func newArmRollbacksCommand(p *Program) *cobra.Command {
	var a rollbackArmingOptions
	cmd := &cobra.Command{
		Use:   "arm",
		Short: "Allow rollbacks again",
		Long: `Allow rollbacks again. You must be in one of the daemon's arm_groups. Use the same --service,
--owner or --local as for "bakewatch disarm". Each ends only its own disarm.

After lost entries or a restore, Bakewatch asks before a rollback until a version has passed.
--after-damage ends that too. First check that "bakewatch list" knows what is live, and announce
every missing deployment that can't be undone.`,
		Args: requireExactArguments(),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("owner") && a.owner == "" {
				return errEmptyOwner
			}
			if a.useLocalDisarmFile || a.disarmFile != "" {
				return p.removeDisarmFileAndPrintReport(a)
			}
			return p.withDaemonClient(cmd.Context(), func(daemon *daemonClient) error { return p.armRollbacks(cmd.Context(), daemon, a) })
		}),
	}
	a.addFlags(p, cmd)
	cmd.Flags().BoolVar(&a.clearsDamage, "after-damage", false, "also trust what is left of a damaged or restored journal")
	cmd.MarkFlagsMutuallyExclusive("after-damage", "local", "file")
	return p.addConnectionFlags(cmd)
}

func (a *rollbackArmingOptions) addFlags(p *Program, cmd *cobra.Command) {
	cmd.Flags().StringVarP(&a.service, "service", "s", "", "only this service (default: all)")
	cmd.Flags().BoolVar(&a.useLocalDisarmFile, "local", false, "use a file instead of NATS, on the daemon's machine")
	cmd.Flags().StringVar(&a.disarmFile, "file", "", "like --local, with this file")
	cmd.Flags().BoolVar(&a.allowUnknownService, "force", false, "accept a service that has no deployment and no plan")
	p.addPersonIdentityFlags(cmd, &a.personName)
	cmd.MarkFlagsMutuallyExclusive("local", "file")
	addOwnerFlag(cmd, &a.owner)
	cmd.MarkFlagsMutuallyExclusive("service", "owner", "local")
	cmd.MarkFlagsMutuallyExclusive("service", "owner", "file")
}

// give returns the services of the owner, or none without --owner.
func (a rollbackArmingOptions) give(ctx context.Context, desk watcher.Desk, order watcher.RollbackArmingOrder, send func(context.Context, watcher.RollbackArmingOrder) error) ([]string, error) {
	sendFor := func(service string) error {
		ctx, cancel := withDaemonRequestTimeout(ctx)
		defer cancel()
		order.Service = service
		return send(ctx, order)
	}
	if a.owner == "" {
		order.AllowsUnknownService = a.allowUnknownService
		return nil, sendFor(a.service)
	}
	lanes, err := listLanesInTime(ctx, desk)
	if err != nil {
		return nil, err
	}
	if err := checkOwnerHasPlan(ctx, desk, a.owner, lanes); err != nil {
		return nil, err
	}
	if err := sendFor(disarm.TeamKey(a.owner)); err != nil {
		return nil, err
	}
	services, _ := listServicesOf(ctx, desk, a.owner) // the order is in force even if the list isn't whole
	return services, nil
}

func (p *Program) disarmRollbacks(ctx context.Context, daemon *daemonClient, a rollbackArmingOptions) error {
	by, err := p.resolveIdentityProof(a.personName)
	if err != nil {
		return err
	}
	services, err := a.give(ctx, daemon.desk, watcher.RollbackArmingOrder{RequesterProof: by, DisarmedReason: a.disarmedReason, DisarmDuration: a.disarmDuration}, daemon.desk.DisarmRollbacks)
	switch {
	case errors.Is(err, watcher.ErrRefused), errors.Is(err, errUnknownOwner):
		return p.withArmingHint(err)
	case err != nil:
		return withErrorHint(err, "if NATS is down, run this on the daemon's machine: bakewatch disarm --local --reason …")
	}
	p.noteOnlyPartition()
	report := rollbackArmingReport{
		Service: a.service, Owner: a.owner, Services: services, DisarmedReason: a.disarmedReason, DisarmDuration: a.disarmDuration, ChangedBy: by.Subject,
	}
	for _, l := range report.listDisarmed(ctx, daemon.desk) {
		report.ArmGroups = l.ArmGroups
	}
	return p.printRollbackArmingReport(report)
}

func (p *Program) armRollbacks(ctx context.Context, daemon *daemonClient, a rollbackArmingOptions) error {
	by, err := p.resolveIdentityProof(a.personName)
	if err != nil {
		return err
	}
	services, err := a.give(ctx, daemon.desk, watcher.RollbackArmingOrder{RequesterProof: by, ClearsDamage: a.clearsDamage}, daemon.desk.ArmRollbacks)
	if err != nil {
		return p.withArmingHint(err)
	}
	if file, err := p.rollbackDisarmFilePath(a); err == nil && p.httpCaller.API == "" && fileExists(file) {
		fmt.Fprintf(p.stderr, "Rollbacks are still disarmed by the file %s. To remove it: bakewatch arm --file %s\n", file, file)
	}
	p.noteOnlyPartition()
	report := rollbackArmingReport{IsArmed: true, Service: a.service, Owner: a.owner, Services: services, ChangedBy: by.Subject}
	if a.service != "" || a.owner != "" {
		report.StillDisarmed = map[string]string{}
		for _, l := range report.listDisarmed(ctx, daemon.desk) {
			report.StillDisarmed[l.Lane.Service] = l.DisarmedReason
		}
	}
	return p.printRollbackArmingReport(report)
}

func (p *Program) withArmingHint(err error) error {
	switch {
	case !errors.Is(err, watcher.ErrRefused):
		return err
	case phrase.IsAboutUnknownService(err.Error()):
		return withErrorHint(err, "nothing was changed; if only the service is unknown, add --force")
	}
	return p.withRefusalHint(err, "nothing was changed")
}

// listDisarmed returns those of the order's lanes that are disarmed now, under the names that they have by now.
func (r rollbackArmingReport) listDisarmed(ctx context.Context, desk watcher.Desk) []watcher.LaneView {
	lanes, _ := listLanesInTime(ctx, desk) // the order is in force even if this fails
	service := cmp.Or(findNewName(lanes, r.Service), r.Service)
	return slices.DeleteFunc(keepLanesOf(r.Owner, lanes), func(l watcher.LaneView) bool {
		isOther := service != "" && l.Lane.Service != service
		return isOther || l.DisarmedReason == ""
	})
}

// rollbackDisarmFilePath returns the absolute path of the file that disarms the daemon on this machine, so that the
// command to remove it works in every folder.
func (p *Program) rollbackDisarmFilePath(a rollbackArmingOptions) (string, error) {
	if a.disarmFile != "" {
		return filepath.Abs(a.disarmFile)
	}
	to, err := p.resolveConnectionAndExecutors()
	switch {
	case err != nil:
		return "", err
	case to.rollbackDisarmFile == "":
		return "", withErrorHint(errors.New("can't tell which file the daemon checks"), "name the config file with --config, or the file to create with --file")
	}
	return filepath.Abs(to.rollbackDisarmFile)
}

func (p *Program) writeDisarmFileAndPrintReport(a rollbackArmingOptions) error {
	file, err := p.rollbackDisarmFilePath(a)
	if err != nil {
		return err
	}
	// Readable by all, because the daemon may run as another user.
	if err := os.WriteFile(file, []byte(a.disarmedReason+"\n"), 0o644); err != nil {
		return withErrorHint(err, "name the config file with --config, its store with --store, or the file to create with --file")
	}
	return p.printRollbackArmingReport(rollbackArmingReport{IsArmed: false, DisarmedReason: a.disarmedReason, DisarmFile: file})
}

func (p *Program) removeDisarmFileAndPrintReport(a rollbackArmingOptions) error {
	file, err := p.rollbackDisarmFilePath(a)
	if err != nil {
		return err
	}
	if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return p.printRollbackArmingReport(rollbackArmingReport{IsArmed: true, DisarmFile: file})
}

func fileExists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// rollbackArmingReport is what disarm and arm print.
type rollbackArmingReport struct {
	IsArmed        bool           `json:"armed"`
	Service        string         `json:"service,omitempty"` // empty: all
	DisarmedReason string         `json:"reason,omitempty"`
	DisarmDuration rules.Duration `json:"for,omitempty"`
	ChangedBy      string         `json:"by,omitempty"`
	DisarmFile     string         `json:"file,omitempty"`
	ArmGroups      []string       `json:"arm_groups,omitempty"`
	Owner          string         `json:"owner,omitempty"`
	Services       []string       `json:"services,omitempty"` // of that owner
	// StillDisarmed has the reasons of those that another order holds, by service.
	StillDisarmed map[string]string `json:"still_disarmed,omitempty"`
}

func (p *Program) printRollbackArmingReport(state rollbackArmingReport) error {
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(state)
	}
	of, arm := "all services", "bakewatch arm"
	switch {
	case state.Service != "":
		of, arm = state.Service, disarm.ArmCommand(state.Service)
	case state.Owner != "":
		of, arm = cmp.Or(rules.JoinAnd(state.Services), disarm.TeamKey(state.Owner)), disarm.ArmCommand(disarm.TeamKey(state.Owner))
	case state.DisarmFile != "":
		arm += " --file " + state.DisarmFile
	}
	out := p.newTerminalPrinter()
	if state.IsArmed {
		p.printArmed(state, of)
		return nil
	}
	out.printLine(yellowStyle, "Rollbacks are disarmed for %s: %s. Bakewatch only notifies you.", of, strings.TrimSuffix(state.DisarmedReason, "."))
	if state.DisarmDuration > 0 {
		out.printLine(noStyle, "This expires in %s. It doesn't shorten an earlier one.", state.DisarmDuration)
	}
	out.printLine(noStyle, "To allow them again: %s", arm)
	if len(state.ArmGroups) > 0 {
		out.printLine(noStyle, "Only someone in %s can do that.", rules.JoinOr(state.ArmGroups))
	}
	return nil
}

func (p *Program) printArmed(state rollbackArmingReport, of string) {
	out := p.newTerminalPrinter()
	switch {
	case state.Service+state.Owner == "":
		of += `, except those that were disarmed in another way, such as by name. "bakewatch list" shows them`
	case len(state.StillDisarmed) > 0:
		of = rules.JoinAnd(slices.DeleteFunc(slices.Clone(state.Services), func(service string) bool { return state.StillDisarmed[service] != "" }))
	}
	if of != "" {
		out.printLine(greenStyle, "Rollbacks are allowed again for %s.", of)
	}
	for _, service := range slices.Sorted(maps.Keys(state.StillDisarmed)) {
		out.printLine(yellowStyle, "%s is still disarmed by another order: %s.", service, strings.TrimSuffix(state.StillDisarmed[service], "."))
	}
}
