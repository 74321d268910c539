package configs

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/userfile"
)

func checkPlanGlobs(root strict.Table, globs []string) {
	for i, glob := range globs {
		if !doublestar.ValidatePathPattern(glob) {
			root.AddError(fmt.Sprintf("plans.%d", i), fmt.Sprintf("plans: %q is not a valid glob", strict.ShortenText(glob)), `write it like "plans/**/*.toml"`)
		}
	}
}

var errTooManyPlans = errors.New("too many plans")

// findPlanFiles returns the sorted files of the plans. It skips names that begin with "..", where
// mounted ConfigMaps keep earlier versions, unless the glob itself contains them.
// With too many files, it stops searching, and returns only that problem.
func (d *DaemonConfig) findPlanFiles() (files []string, problems Problems, areTooMany bool) {
	found := map[string]bool{}
	allowed := d.planFolders()
	for _, glob := range d.PlanGlobs {
		folder, pattern := d.splitPlanGlob(glob)
		search := newPlanSearchFS(folder, allowed)
		hasMatch := false
		err := doublestar.GlobWalk(search, pattern, func(name string, entry fs.DirEntry) error {
			path := filepath.Join(folder, name)
			if !entry.Type().IsRegular() && isFolder(path) {
				return nil
			}
			hasMatch = true
			found[path] = true
			if len(found) > userfile.MaxPlanFiles {
				return errTooManyPlans
			}
			return nil
		})
		if errors.Is(err, errTooManyPlans) {
			p := d.LocateKey("plans")
			p.Message = "plans: more than 20,000 files match, which is the limit, so none is read"
			p.Hint = "narrow the globs, or split the plans among several daemons"
			return nil, Problems{p}, true
		}
		problems = append(problems, search.problems...)
		if err != nil {
			problems = append(problems, Problem{File: d.FilePath, Message: fmt.Sprintf("plans: %q: %v", glob, err)})
		}
		if !hasMatch && !d.DerivesPlans("") {
			problems = append(problems, Problem{File: d.FilePath, Message: fmt.Sprintf("plans: no file matches %q", glob), IsWarning: true})
		}
	}
	return slices.Sorted(maps.Keys(found)), problems, false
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
