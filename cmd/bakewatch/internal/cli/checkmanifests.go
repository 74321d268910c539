package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/manifests"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
)

// standardInput stands for it among the arguments.
const standardInput = "-"

func isManifest(arg string) bool {
	return arg == standardInput || slices.Contains([]string{".yaml", ".yml"}, strings.ToLower(filepath.Ext(arg)))
}

func expandManifestFolders(args []string) (plans, files []string) {
	for _, arg := range args {
		switch found := findManifestsInFolder(arg); {
		case len(found) > 0:
			files = append(files, found...)
		case isManifest(arg):
			files = append(files, arg)
		default:
			plans = append(plans, arg)
		}
	}
	return plans, files
}

// findManifestsInFolder finds none in a folder that has plans, or can't be read. That is checked as a folder of plans.
func findManifestsInFolder(path string) []string {
	if !isFolder(path) {
		return nil
	}
	plans, err := findFilesBelowFolder(path, ".toml")
	if err != nil || len(plans) > 0 {
		return nil
	}
	long, _ := findFilesBelowFolder(path, ".yaml")
	short, _ := findFilesBelowFolder(path, ".yml")
	return slices.Concat(long, short)
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// addManifests adds the plans that the workloads would get. It asks no cluster.
func (p *Program) addManifests(ctx context.Context, found *configCheckResult, files []string, c configCheckOptions) error {
	config := cmp.Or(c.daemonConfigFile, findDaemonConfigFileForPlan(files[0]))
	if config == "" {
		return newUsageError("manifests need the config file, which says what a workload may set: name it with --config")
	}
	catalog := c.newCatalog()
	d, problems := settings.LoadDaemonConfigWithinPlanLimit(config, catalog)
	found.problems = append(found.problems, problems...)
	if d == nil {
		return nil
	}
	var batch manifests.Batch
	for _, file := range files {
		text, err := p.readManifest(file)
		if err != nil {
			return newUsageError("%w", err)
		}
		refusal := batch.Add(file, text)
		if refusal != nil {
			found.problems = append(found.problems, refusal...)
			return nil
		}
	}
	checker := manifests.NewChecker(ctx, d, catalog, listKubernetesPlans)
	checker.Namespace = c.namespace
	count, unprotected := 0, 0
	for _, file := range batch.Files {
		result := checker.Check(ctx, file)
		count, unprotected = count+result.WorkloadCount, unprotected+len(result.Unprotected)
		found.problems, found.unprotected = append(found.problems, result.Problems...), append(found.unprotected, result.Unprotected...)
		found.validPlans = append(found.validPlans, result.Plans...)
		found.plansByDaemonConfig[d] = append(found.plansByDaemonConfig[d], result.Plans...)
	}
	switch {
	case count > 0 && unprotected == count:
		found.problems = append(found.problems, configs.Problem{
			File: files[0], IsWarning: true, Message: "none of its workloads would be watched, so nothing was checked", Hint: "check the namespace",
		})
	case count == 0 && !found.problems.HasErrors():
		found.problems = append(found.problems, configs.Problem{
			File: files[0], Message: "there is no Deployment, StatefulSet, DaemonSet or Rollout", Hint: "for a chart, run: helm template CHART | bakewatch check -",
		})
	}
	return nil
}

func (p *Program) readManifest(file string) ([]byte, error) {
	source := p.stdin
	if file != standardInput {
		opened, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer opened.Close() //nolint:errcheck // only read
		source = opened
	}
	text, err := io.ReadAll(io.LimitReader(source, manifests.MaxBytes+1))
	if len(text) > manifests.MaxBytes {
		return nil, fmt.Errorf("%s has more than %d MiB: check it in parts", file, manifests.MaxBytes>>20)
	}
	return text, err
}
