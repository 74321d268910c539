package configs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
)

// maxPlanFiles limits how many files the globs may match. More is probably a mistake.
const maxPlanFiles = 20_000

func checkPlanGlobs(root strict.Table, globs []string) {
	for i, glob := range globs {
		if !doublestar.ValidatePathPattern(glob) {
			root.AddError(fmt.Sprintf("plans.%d", i), fmt.Sprintf("plans: %q is not a valid glob", strict.ShortenText(glob)), `write it like "plans/**/*.toml"`)
		}
	}
}

// findPlanFiles returns the sorted files of the plans. It skips names that begin with "..", where
// mounted ConfigMaps keep earlier versions, unless the glob itself contains them.
func (d *DaemonConfig) findPlanFiles() ([]string, Problems) {
	var files []string
	var problems Problems
	for _, glob := range d.PlanGlobs {
		folder, pattern := d.splitPlanGlob(glob)
		search := newPlanSearchFS(folder, d.planFolders())
		found, err := doublestar.Glob(search, pattern)
		problems = append(problems, search.problems...)
		if err != nil {
			problems = append(problems, Problem{File: d.FilePath, Message: fmt.Sprintf("plans: %q: %v", glob, err)})
		}
		for i, name := range found {
			found[i] = filepath.Join(folder, name)
		}
		found = slices.DeleteFunc(found, isFolder)
		if len(found) == 0 && !d.DerivesPlans("") {
			problems = append(problems, Problem{File: d.FilePath, Message: fmt.Sprintf("plans: no file matches %q", glob), IsWarning: true})
		}
		files = append(files, found...)
	}
	slices.Sort(files)
	files = slices.Compact(files)
	if len(files) > maxPlanFiles {
		problems = append(problems, Problem{File: d.FilePath, Message: fmt.Sprintf("plans: %d files match, but at most %d are allowed", len(files), maxPlanFiles)})
		files = files[:maxPlanFiles]
	}
	return files, problems
}

// PathForNewPlan returns where a plan with this file name would be loaded, or false if no glob allows it.
func (d *DaemonConfig) PathForNewPlan(fileName string) (string, bool) {
	for _, glob := range d.PlanGlobs {
		if folder, pattern := d.splitPlanGlob(glob); doublestar.MatchUnvalidated(pattern, fileName) {
			return filepath.Join(folder, fileName), true
		}
	}
	return "", false
}

// resolvePath resolves a path that is relative to the daemon's file.
func (d *DaemonConfig) resolvePath(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(d.FilePath), path)
}

// makePathRelativeToDaemonConfig returns the path relative to the daemon's file, so that it is
// the same on every machine.
func (d *DaemonConfig) makePathRelativeToDaemonConfig(file string) string {
	if d == nil {
		return file
	}
	folder, folderErr := filepath.Abs(filepath.Dir(d.FilePath))
	absolute, fileErr := filepath.Abs(file)
	if rel, err := filepath.Rel(folder, absolute); err == nil && folderErr == nil && fileErr == nil {
		return filepath.ToSlash(rel)
	}
	return file
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
