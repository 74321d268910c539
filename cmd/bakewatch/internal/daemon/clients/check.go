package clients

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs"
)

// hostError is about what only the daemon's machine must have, such as a script or access to a cluster.
type hostError struct{ error }

func (e hostError) Unwrap() error { return e.error }

// errEmptyFile may be a placeholder: a pipeline without the secrets needs one to pass check --strict.
var errEmptyFile = errors.New("the file is empty")

// The daemon may well have these: its own variables, and a pipe that only it should read.
var (
	errUnsetVariable  = errors.New("the environment variable is not set")
	errNotRegularFile = errors.New("it is not a regular file")
)

func isOfHost(err error) bool {
	_, isMarked := errors.AsType[hostError](err)
	return isMarked || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)
}

// Check builds the clients on a machine that may not be the daemon's. What is there but wrong is a warning. What isn't
// there is a note, unless the file's own warnings name it.
func Check(file *configs.DaemonConfig) (warnings, notes configs.Problems) {
	for section, build := range (Builder{Log: slog.New(slog.DiscardHandler)}).listSections(file) {
		missing := checkInputs(file, section)
		hasPlaceholder := errors.Is(missing, errEmptyFile)
		if missing != nil && !hasPlaceholder {
			continue
		}
		c := build()
		if c.Err == nil {
			continue
		}
		p := file.LocateKey(section.String())
		p.SectionName, p.Message = section.String(), strings.Join(strings.Fields(c.Err.Error()), " ")
		consequence := cmp.Or(c.Limitation, "the daemon doesn't start")
		if isOfHost(c.Err) || hasPlaceholder {
			p.Hint = "if that is so on the daemon's machine, " + consequence
			notes = append(notes, p)
			continue
		}
		p.Hint, p.IsWarning = "until you correct this, "+consequence, true
		warnings = append(warnings, p)
	}
	return warnings.SortedWithoutDuplicates(), notes.SortedWithoutDuplicates()
}

// CheckStartWithoutEnvironment is Set.CheckStart for a process that sees the daemon's files, but not its environment
// variables. It leaves out the sections that depend on those, such as a cluster that KUBECONFIG may name.
func CheckStartWithoutEnvironment(file *configs.DaemonConfig) error {
	set := Set{}
	for section, build := range (Builder{Log: slog.New(slog.DiscardHandler)}).listSections(file) {
		missing := checkInputs(file, section)
		if errors.Is(missing, errUnsetVariable) || errors.Is(missing, errNotRegularFile) {
			continue
		}
		c := build()
		if _, isMarked := errors.AsType[hostError](c.Err); c.Err == nil || isMarked {
			continue
		}
		c.Err = cmp.Or(missing, c.Err) // as in DescribeFailure
		set[section] = c
	}
	return set.CheckStart()
}

// DescribeFailure says why a section failed. It leaves out the name of a missing file or variable, because people put
// secrets there by mistake.
func (s Set) DescribeFailure(file *configs.DaemonConfig, section Section) string {
	return strings.Join(strings.Fields(cmp.Or(checkInputs(file, section), s[section].Err).Error()), " ")
}

// checkInputs fails if a file or an environment variable of the section is missing, or else if a file is empty.
func checkInputs(file *configs.DaemonConfig, section Section) error {
	table, _ := file.Values()[string(section.Kind)].(map[string]any)
	return checkInput(filepath.Dir(file.FilePath), section.Name, table[section.Name])
}

func checkInput(folder, key string, value any) error {
	switch value := value.(type) {
	case map[string]any:
		var empty error
		for _, key := range slices.Sorted(maps.Keys(value)) {
			err := checkInput(folder, key, value[key])
			if err != nil && !errors.Is(err, errEmptyFile) {
				return err
			}
			empty = cmp.Or(empty, err)
		}
		return empty
	case string:
		if value != "" && (key == "env" || strings.HasSuffix(key, "_env")) && os.Getenv(value) == "" {
			return fmt.Errorf("%s: %w", key, errUnsetVariable)
		}
		if value != "" && strings.HasSuffix(key, "_file") {
			return checkFile(folder, key, value)
		}
	}
	return nil
}

func checkFile(folder, key, name string) error {
	if !filepath.IsAbs(name) {
		name = filepath.Join(folder, name)
	}
	info, err := os.Stat(name)
	if err != nil {
		return fmt.Errorf("%s: %w", key, errors.Unwrap(err))
	}
	if !info.Mode().IsRegular() { // reading a pipe would wait, or take the daemon's secret
		return fmt.Errorf("%s: %w", key, errNotRegularFile)
	}
	if info.Size() == 0 {
		return fmt.Errorf("%s: %w", key, errEmptyFile)
	}
	return nil
}
