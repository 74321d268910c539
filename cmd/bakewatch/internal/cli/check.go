package cli

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/derive"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// DefaultDaemonConfigFile is read if no --config names another.
const DefaultDaemonConfigFile = "bakewatch.toml"

// configCheckOptions are the flags of check.
type configCheckOptions struct {
	daemonConfigFile             string
	explainPlans, failOnWarnings bool
	isOffline, isLive            bool
	showsAllNotes, isOnlyStart   bool
	format, namespace, edition   string
	event                        eventCheckOptions
}

func newCheckConfigCommand(p *Program) *cobra.Command {
	var c configCheckOptions
	cmd := &cobra.Command{
		Use:   "check [PLAN, MANIFEST or FOLDER…]",
		Short: "Check plans and the config file, and show all errors with their lines",
		Long: `Check plans, or all plans in a folder. Without arguments, check bakewatch.toml and the plans that it
names. Exits 1 if there are errors.

Each plan is checked against the bakewatch.toml in its own folder or the nearest one above, unless
you name a file with --config.

A file that ends in .yaml or .yml, or - for standard input, is read as Kubernetes manifests. That checks the
annotations of their workloads, and needs no cluster.

Without errors, say what each rule that you have written does, what would happen to a release that fails every request, what that depends on,
and which line takes the next step. "list" also knows the past, the budget and whether rollbacks are armed.

With --live, also ask Prometheus about every selector, and executors and channels whether they could
act. This changes nothing and sends no message. Exits 3 if an answer is missing. Each service gets
one line, and warnings and errors are shown in full. To see all that was found out, add --notes.`,
		Example: `  bakewatch check plans/ --strict
  bakewatch check --live --format github
  bakewatch check checkout.toml --live --notes
  bakewatch check checkout.toml --explain
  helm template ./chart | bakewatch check - --namespace shop
  bakewatch check --event payload.json --source github
  bakewatch check --config /etc/bakewatch/bakewatch.toml`,
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, args []string) error {
			if !slices.Contains([]string{"text", "json", "sarif", "github"}, c.format) {
				return newUsageError("unknown --format %q: use text, json, sarif or github", c.format)
			}
			if c.edition != "" && c.edition != "2027" {
				return newUsageError("there is only one set of defaults: leave out --edition")
			}
			if c.isOnlyStart {
				return checkStart(cmd, args, c)
			}
			if c.format == "text" {
				c.format = string(p.outputFormat)
			}
			if c.event.file != "" && len(args) > 0 {
				return newUsageError("--event takes no plans: name the config file with --config")
			}
			return runUntilStopped(cmd.Context(), c.isLive, func() error { return p.checkAndPrint(cmd, args, c) })
		}),
	}
	cmd.Flags().StringVarP(&c.daemonConfigFile, "config", "c", "", "the config file (default: the nearest bakewatch.toml)")
	cmd.Flags().BoolVar(&c.explainPlans, "explain", false, "explain each plan in sentences, starting with who decides")
	cmd.Flags().BoolVar(&c.failOnWarnings, "strict", false, "treat warnings as errors")
	cmd.Flags().BoolVar(&c.isOffline, "offline", false, "don't ask executors and channels whether they would work")
	cmd.Flags().BoolVar(&c.isLive, "live", false, "also ask Prometheus, executors and channels")
	cmd.Flags().BoolVar(&c.showsAllNotes, "notes", false, "with --live, print every note instead of one line for each service")
	cmd.Flags().StringVar(&c.format, "format", "text", "text, json, sarif or github (annotations)")
	cmd.Flags().StringVarP(&c.namespace, "namespace", "n", "", "of the workloads in manifests that name none")
	cmd.Flags().StringVar(&c.edition, "edition", "", "no effect")
	_ = cmd.Flags().MarkHidden("edition") // fails only for an unknown flag
	c.event.addFlags(cmd)
	cmd.Flags().BoolVar(&c.isOnlyStart, "start", false, "only say whether the daemon would start with the config file, whatever its plans")
	return cmd
}

func (p *Program) checkAndPrint(cmd *cobra.Command, args []string, c configCheckOptions) error {
	if c.event.file != "" {
		return p.checkEvent(cmd, c)
	}
	found, err := p.checkFiles(cmd.Context(), args, c)
	if err != nil {
		return err
	}
	for d := range found.plansByDaemonConfig {
		if len(args) > 0 || !d.DerivesPlans("") {
			break
		}
		if err := p.addDerivedPlans(cmd.Context(), &found, d, c); err != nil {
			return err
		}
	}
	if c.isLive {
		if err := p.addLiveFindings(cmd.Context(), &found, c.isOffline); err != nil {
			return err
		}
	}
	found.protection = found.assessProtection(cmd.Context(), p.now)
	if err := cmd.Context().Err(); err != nil { // answers may be missing
		return err
	}
	return p.printConfigCheckResultAndReturnFailure(found, c)
}

type configCheckResult struct {
	validPlans []rules.Plan
	problems   configs.Problems
	// plansByDaemonConfig has the valid plans again. Those without a valid daemon's file are under nil.
	plansByDaemonConfig map[*configs.DaemonConfig][]rules.Plan
	liveFindings        []livecheck.LocatedFinding
	obstacles           map[rules.LaneID]string // see derive.Result
	unprotected         []derive.Unprotected
	protection          []watcher.LaneView
}

func (p *Program) checkFiles(ctx context.Context, args []string, c configCheckOptions) (found configCheckResult, err error) {
	plans, manifests := expandManifestFolders(args)
	if len(manifests) == 0 {
		return c.checkPlanFilesOrDaemonConfig(args)
	}
	found.plansByDaemonConfig = map[*configs.DaemonConfig][]rules.Plan{}
	if len(plans) > 0 {
		found, err = c.checkPlanFilesOrDaemonConfig(plans)
	}
	if err == nil {
		err = p.addManifests(ctx, &found, manifests, c)
	}
	found.problems = found.problems.SortedWithoutDuplicates()
	return found, err
}

func (c configCheckOptions) checkPlanFilesOrDaemonConfig(args []string) (configCheckResult, error) {
	if len(args) == 0 {
		return c.checkDaemonConfigFileAndPlans()
	}
	files, err := expandFoldersToFiles(args, "plans", ".toml")
	if err != nil {
		return configCheckResult{}, err
	}
	found := configCheckResult{plansByDaemonConfig: map[*configs.DaemonConfig][]rules.Plan{}}
	if len(files) > userfile.MaxPlanFiles {
		found.problems = configs.Problems{{
			File: files[userfile.MaxPlanFiles], Message: "with this file, there are more than 20,000 plans, which is the limit, so none is read",
			Hint: "name fewer files, or split the plans among several daemons",
		}}
		return found, nil
	}
	for daemon, plans := range c.groupPlansByDaemonConfigFile(files) {
		found.checkAndAddPlans(daemon, plans, c.newCatalogWithClusterCheck())
	}
	found.problems = found.problems.SortedWithoutDuplicates()
	slices.SortFunc(found.validPlans, func(a, b rules.Plan) int { return cmp.Compare(a.File, b.File) })
	return found, nil
}

// checkDaemonConfigFileAndPlans checks the daemon's file and the plans that it names.
func (c configCheckOptions) checkDaemonConfigFileAndPlans() (configCheckResult, error) {
	file := c.daemonConfigFile
	if file == "" {
		file = DefaultDaemonConfigFile
		if !fileExists(file) {
			return configCheckResult{}, newUsageError("there is no %s here: name plans, or the config file with --config", file)
		}
	}
	daemon, problems := configs.LoadDaemonConfig(file, NewComponentCatalog())
	if daemon == nil {
		return configCheckResult{problems: problems}, nil
	}
	plans, more := configs.LoadConfiguredPlans(daemon, c.newCatalogWithClusterCheck())
	found := configCheckResult{validPlans: plans, problems: append(problems, more...), plansByDaemonConfig: map[*configs.DaemonConfig][]rules.Plan{daemon: plans}}
	found.addClientFindings(daemon)
	return found, nil
}

// groupPlansByDaemonConfigFile groups plans by their daemon's file, or "" without one.
func (c configCheckOptions) groupPlansByDaemonConfigFile(files []string) map[string][]string {
	if c.daemonConfigFile != "" {
		return map[string][]string{c.daemonConfigFile: files}
	}
	groups := map[string][]string{}
	for _, file := range files {
		daemon := findDaemonConfigFileForPlan(file)
		groups[daemon] = append(groups[daemon], file)
	}
	return groups
}

// checkAndAddPlans checks plans against a daemon's file, or without one if config is "".
func (f *configCheckResult) checkAndAddPlans(config string, files []string, catalog configs.ComponentCatalog) {
	var daemon *configs.DaemonConfig
	if config != "" {
		var problems configs.Problems
		daemon, problems = configs.LoadDaemonConfig(config, catalog)
		f.problems = append(f.problems, problems...)
	}
	plans, problems := configs.LoadAndCheckPlanFiles(files, daemon, catalog)
	f.validPlans = append(f.validPlans, plans...)
	f.plansByDaemonConfig[daemon] = append(f.plansByDaemonConfig[daemon], plans...)
	f.problems = append(f.problems, problems...)
}

// expandFoldersToFiles replaces folders by the files in them that have the extension.
func expandFoldersToFiles(args []string, noun, extension string) ([]string, error) {
	var files []string
	for _, arg := range args {
		info, err := os.Stat(arg)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, newUsageError("%s doesn't exist", arg)
		}
		if err != nil {
			return nil, newUsageError("%w", err)
		}
		if !info.IsDir() {
			files = append(files, arg)
			continue
		}
		below, err := findFilesBelowFolder(arg, extension)
		if err != nil {
			return nil, err
		}
		if len(below) == 0 {
			return nil, newUsageError("%s has no %s (*%s)", arg, noun, extension)
		}
		files = append(files, below...)
	}
	return files, nil
}

// findFilesBelowFolder returns all files with the extension below a folder, except for the daemon's. It skips names that
// begin with "..", because Kubernetes keeps copies of a mounted ConfigMap there. It stops once there are too many plans.
func findFilesBelowFolder(folder, extension string) ([]string, error) {
	var files []string
	err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		switch name := entry.Name(); {
		case err != nil:
			return err
		case extension == ".toml" && len(files) > userfile.MaxPlanFiles:
			return fs.SkipAll
		case path != folder && strings.HasPrefix(name, ".."):
			if entry.IsDir() {
				return fs.SkipDir
			}
		case !entry.IsDir() && filepath.Ext(name) == extension && name != DefaultDaemonConfigFile:
			files = append(files, path)
		}
		return nil
	})
	return files, err
}

// findDaemonConfigFileForPlan returns the bakewatch.toml in the plan's folder or the nearest one above, or "".
func findDaemonConfigFileForPlan(plan string) string {
	folder, err := filepath.Abs(filepath.Dir(plan))
	if err != nil {
		return ""
	}
	for {
		if file := filepath.Join(folder, DefaultDaemonConfigFile); fileExists(file) {
			return pathFromWorkingDir(file)
		}
		above := filepath.Dir(folder)
		if above == folder {
			return ""
		}
		folder = above
	}
}

// pathFromWorkingDir returns a relative path if possible.
func pathFromWorkingDir(file string) string {
	here, err := os.Getwd()
	if err != nil {
		return file
	}
	if rel, err := filepath.Rel(here, file); err == nil {
		return rel
	}
	return file
}
