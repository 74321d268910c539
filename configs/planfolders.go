package configs

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
)

// planFolders are the folders that plans may be read from. Errors quote plans and are sent to their
// authors, so a link out of these folders would show them any file that the daemon can read.
type planFolders []string

var errOutsidePlanFolders = errors.New("it links to a place outside the folders of the plans; copy it here, or add its folder to plans in the config file")

// planFolders returns the part of each glob before its first wildcard. d may be nil.
func (d *DaemonConfig) planFolders() (folders planFolders) {
	if d == nil {
		return nil
	}
	for _, glob := range d.PlanGlobs {
		folder, _ := d.splitPlanGlob(glob)
		folders = append(folders, folder)
	}
	return folders
}

func (d *DaemonConfig) splitPlanGlob(glob string) (folder, pattern string) {
	folder, pattern = doublestar.SplitPattern(filepath.ToSlash(filepath.Clean(d.resolvePath(glob))))
	return filepath.FromSlash(folder), pattern
}

// withFolderOf adds the folder of a plan that is in none of them, because check accepts any file.
func (f planFolders) withFolderOf(file string) planFolders {
	if slices.ContainsFunc(f, func(folder string) bool { return pathBelow(folder, file) != "" }) {
		return f
	}
	return append(slices.Clip(f), filepath.Dir(file))
}

// locate follows all links, and returns the folder that the path ends in and its name there.
func (f planFolders) locate(path string) (folder, name string, err error) {
	target, err := resolveLinks(path)
	if err != nil {
		return "", "", err
	}
	// Each try follows links, and every team may have a folder. So those that the path names come first.
	named := slices.DeleteFunc(slices.Clone(f), func(configured string) bool { return !strings.HasPrefix(path, configured) })
	for _, configured := range append(named, f...) {
		if folder, err = resolveLinks(configured); err != nil {
			continue
		}
		if name = pathBelow(folder, target); name != "" {
			return folder, name, nil
		}
	}
	return "", "", errOutsidePlanFolders
}

func (f planFolders) readPlanFile(path string) ([]byte, error) {
	folder, name, err := f.locate(path)
	if err != nil {
		return nil, strict.NewUnreadableFileError(err)
	}
	root, err := os.OpenRoot(folder) // in case the file has just been replaced by a link
	if err != nil {
		return nil, strict.NewUnreadableFileError(err)
	}
	defer root.Close() //nolint:errcheck // only read
	return strict.ReadRegularFile(root.OpenFile, name, strict.MaxTOMLFileBytes)
}

// resolveLinks returns the absolute path without links.
func resolveLinks(path string) (string, error) {
	path, err := filepath.EvalSymlinks(path)
	if err != nil || filepath.IsAbs(path) {
		return path, err
	}
	here, err := syscall.Getwd() // os.Getwd may return a path with links
	return filepath.Join(here, path), err
}

// pathBelow returns the path relative to the folder, or "" if it is outside. It follows no links.
func pathBelow(folder, path string) string {
	folder, folderErr := filepath.Abs(folder)
	path, pathErr := filepath.Abs(path)
	name, err := filepath.Rel(folder, path)
	if cmp.Or(folderErr, pathErr, err) != nil || !filepath.IsLocal(name) {
		return ""
	}
	return name
}

// planSearchFS is the folder of a glob. It keeps the search from following links out of the plans'
// folders, or in circles.
type planSearchFS struct {
	fs.StatFS
	folder            string
	allowedFolders    planFolders
	firstNameByTarget map[string]string
	problems          Problems

	targetsOfPlainFolders map[string]string // they are no links, so none need be followed again
	lastName              string            // ** reads each folder twice in a row
	lastEntries           []fs.DirEntry
}

func newPlanSearchFS(folder string, allowed planFolders) *planSearchFS {
	files, _ := os.DirFS(folder).(fs.StatFS) // as documented
	return &planSearchFS{StatFS: files, folder: folder, allowedFolders: allowed, firstNameByTarget: map[string]string{}, targetsOfPlainFolders: map[string]string{}}
}

// ReadDir leaves out names that begin with "..", where mounted ConfigMaps keep their versions.
func (s *planSearchFS) ReadDir(name string) ([]fs.DirEntry, error) {
	if name == s.lastName {
		return s.lastEntries, nil
	}
	path := filepath.Join(s.folder, name)
	target, isPlainFolder := s.targetsOfPlainFolders[path]
	if !isPlainFolder {
		folder, below, err := s.allowedFolders.locate(path)
		if errors.Is(err, errOutsidePlanFolders) {
			s.problems = append(s.problems, Problem{File: path, Message: strict.NewUnreadableFileError(err).Error()})
		}
		if err != nil {
			return nil, err
		}
		target = filepath.Join(folder, below)
	}
	s.firstNameByTarget[target] = cmp.Or(s.firstNameByTarget[target], name)
	if s.firstNameByTarget[target] != name {
		if _, err := os.Readlink(path); err == nil {
			return nil, nil // a link to a folder that was searched already
		}
	}
	entries, err := os.ReadDir(target)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if e.IsDir() {
			s.targetsOfPlainFolders[filepath.Join(path, e.Name())] = filepath.Join(target, e.Name())
		}
	}
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), "..") })
	s.lastName, s.lastEntries = name, entries
	return entries, nil
}
