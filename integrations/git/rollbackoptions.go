package git

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/git/internal/change"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/rules"
)

// rollbackOptions are a plan's `with`.
type rollbackOptions struct {
	Write       writeMode `toml:"write" json:"write,omitempty" doc:"Whether Bakewatch only opens a pull request, also merges it, or pushes to the branch."`
	Repository  string    `toml:"repository" json:"repository,omitempty" doc:"One of the executor's repositories. Default: that of Argo CD or Flux, or the only one."`
	Branch      string    `toml:"branch" json:"branch,omitempty" doc:"Default: that of Argo CD or Flux, or the default branch."`
	Path        string    `toml:"path" json:"path,omitempty" doc:"File or folder with the version. Default: that of Argo CD or Flux, or the root."`
	MorePaths   []string  `toml:"more_paths" json:"more_paths,omitempty" doc:"Other files in which the version must be restored too."`
	Key         string    `toml:"key" json:"key,omitempty" doc:"Where the version stands in the file, such as image.tag. Default: found by the image."`
	Image       string    `toml:"image" json:"image,omitempty" doc:"The image whose tag is the version. Default: that of the workload, or the one named like the service."`
	OnlyVersion bool      `toml:"only_version" json:"only_version,omitempty" doc:"Sets only the version. By default, Bakewatch proposes to revert the whole commit if the release changed more than the version."`
}

type writeMode string

const (
	writePullRequest writeMode = "pull-request"
	writeMerge       writeMode = "merge"
	writePush        writeMode = "push"
)

// ValidValues lists the ways to write.
func (writeMode) ValidValues() []string {
	return []string{string(writePullRequest), string(writeMerge), string(writePush)}
}

var placeholderPattern = regexp.MustCompile(`\$\w*`)

// Check checks the options.
func (o *rollbackOptions) Check() error {
	var errs []error
	filled := o.fill("service.namespace", "environment")
	for _, option := range [][2]string{{"branch", filled.Branch}, {"path", filled.Path}, {"more_paths", strings.Join(filled.MorePaths, " ")}, {"key", filled.Key}, {"image", filled.Image}} {
		if unknown := placeholderPattern.FindString(option[1]); unknown != "" {
			errs = append(errs, newKeyError(option[0], "use $service, $environment, $workload or $namespace", "%s is no placeholder", unknown))
		}
	}
	for _, p := range filled.paths() {
		if err := change.CheckPath(p); err != nil {
			errs = append(errs, newKeyError("path", "", "%w", err))
		}
	}
	if o.Path == "" && len(o.MorePaths) > 0 {
		errs = append(errs, newKeyError("more_paths", "name the first file in path", "needs path"))
	}
	return errors.Join(errs...)
}

func (o *rollbackOptions) paths() []string {
	if o.Path == "" {
		return nil
	}
	return slices.Concat([]string{o.Path}, o.MorePaths)
}

// branchOrDefault returns "" for a branch that may be the default one.
func (o *rollbackOptions) branchOrDefault() string {
	if o.Branch == "main" || o.Branch == "master" {
		return ""
	}
	return o.Branch
}

// fill replaces the placeholders.
func (o *rollbackOptions) fill(service, environment string) rollbackOptions {
	workload, namespace := splitService(service)
	r := strings.NewReplacer("$service", service, "$environment", environment, "$workload", workload, "$namespace", namespace)
	filled := *o
	filled.Branch, filled.Path, filled.Key, filled.Image, filled.MorePaths = r.Replace(o.Branch), r.Replace(o.Path), r.Replace(o.Key), r.Replace(o.Image), nil
	for _, p := range o.MorePaths {
		filled.MorePaths = append(filled.MorePaths, r.Replace(p))
	}
	return filled
}

// splitService takes apart the name of a service whose plan is derived from its workload.
func splitService(service string) (workload, namespace string) {
	suffix := path.Ext(service)
	return strings.TrimSuffix(service, suffix), strings.TrimPrefix(suffix, ".")
}

// decodeRollbackOptions checks the options again once they are filled, because the values come from events.
func decodeRollbackOptions(with map[string]any, service, environment string) (rollbackOptions, error) {
	o := rollbackOptions{Write: writePullRequest}
	if err := outbound.DecodeAndCheckRollbackOptions(with, &o); err != nil {
		return o, err
	}
	o = o.fill(service, environment)
	return o, o.Check()
}

var errNoForge = errors.New("a pull request needs forge and a token in the executor")

// CheckRollbackSpec implements rules.RollbackSpecChecker.
func (o *options) CheckRollbackSpec(spec rules.RollbackSpec) error {
	with, err := decodeRollbackOptions(spec.ExecutorOptions, "service.namespace", "environment")
	if err != nil || len(o.Repositories) == 0 {
		return nil //nolint:nilerr // it is reported with its key
	}
	if _, err := o.findRepository(with.Repository); err != nil && with.Repository != "" {
		return newKeyError("with", "add it there, in the config file", "%w", err)
	}
	if with.Write != writePush && o.forgeOf(o.Repositories[0]) == "" {
		return newKeyError("use", `set them there, or write = "push" here`, "%w", errNoForge)
	}
	return nil
}

// LocateFiles names the places of the version, so that the loader sees which environments share one.
func (o *options) LocateFiles(service, environment string, values map[string]any) (uniqueNames []string, isUnattended bool) {
	with, _ := decodeRollbackOptions(values, service, environment)
	repository, _ := o.findRepository(with.Repository)
	for _, p := range slices.Concat([]string{with.Path}, with.MorePaths) {
		uniqueNames = append(uniqueNames, fmt.Sprintf("%q", []string{nameRepository(repository), with.branchOrDefault(), path.Clean(p)}))
	}
	return uniqueNames, with.Write == writeMerge || with.Write == writePush
}
