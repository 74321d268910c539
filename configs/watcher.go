package configs

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/fsnotify/fsnotify"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
)

// ConfigWatcher reloads the configuration when the daemon's file or a plan changes. It watches
// folders instead of files, because editors rename files and Kubernetes swaps the symlinks of
// mounted ConfigMaps. It also polls, in case a notification is lost.
type ConfigWatcher struct {
	DaemonConfigFilePath string
	ComponentCatalog     ComponentCatalog
	InitialConfig        LoadedConfig
	// LastGoodPlanStore keeps last good versions across restarts. It may be nil.
	LastGoodPlanStore LastGoodPlanStore
	// OnChange is called after each reload that found changes or was requested, one call at a
	// time. If the daemon's file is invalid, the config still has the old one.
	OnChange func(LoadedConfig)
	Log      *slog.Logger
	// DebounceDelay is how long to wait for more changes. Default: 500 ms.
	DebounceDelay time.Duration
	// PollInterval is how often to read the files without a notification, for each 1,000 plans. Default: 1 minute.
	PollInterval time.Duration
	// Load reads the files. Default: LoadDaemonConfig and LoadPlansOrLastGoodAndStoreNew.
	Load func(ctx context.Context, before LoadedConfig) LoadedConfig
	// ShouldRetry reports whether unchanged files would load differently now, as when a secret has arrived. It may be nil.
	ShouldRetry func() bool

	reloadRequestsCh chan chan LoadedConfig
	initialHash      [sha256.Size]byte // zero: InitialConfig is outdated
}

// NewConfigWatcher checks the watcher's fields and sets defaults.
func NewConfigWatcher(w ConfigWatcher) (*ConfigWatcher, error) {
	if w.DaemonConfigFilePath == "" || w.OnChange == nil || w.Log == nil || w.InitialConfig.DaemonConfig == nil {
		return nil, fmt.Errorf("configs: a watcher needs DaemonConfigFilePath, InitialConfig, OnChange and Log")
	}
	if w.DebounceDelay <= 0 {
		w.DebounceDelay = 500 * time.Millisecond
	}
	if w.PollInterval <= 0 {
		w.PollInterval = time.Minute
	}
	if w.Load == nil {
		w.Load = w.loadConfigOrKeepPrevious
	}
	if w.ShouldRetry == nil {
		w.ShouldRetry = func() bool { return false }
	}
	w.reloadRequestsCh = make(chan chan LoadedConfig)
	if !w.InitialConfig.DaemonConfig.hasChangedOnDisk() {
		w.initialHash = w.hashConfigFiles(w.InitialConfig.DaemonConfig)
	}
	return &w, nil
}

func (d *DaemonConfig) hasChangedOnDisk() bool {
	file, ok := strict.ReadTOMLFile(d.FilePath)
	return ok && d.source != nil && !reflect.DeepEqual(file.RootTable().Values(), d.Values())
}

// Reload loads everything now, calls OnChange and returns the result. It only fails if ctx ends.
func (w *ConfigWatcher) Reload(ctx context.Context) (LoadedConfig, error) {
	reply := make(chan LoadedConfig, 1)
	select {
	case w.reloadRequestsCh <- reply:
	case <-ctx.Done():
		return LoadedConfig{}, fmt.Errorf("reload: %w", context.Cause(ctx))
	}
	select {
	case config := <-reply:
		return config, nil
	case <-ctx.Done():
		return LoadedConfig{}, fmt.Errorf("reload: %w", context.Cause(ctx))
	}
}

// Run watches until ctx ends, which isn't an error.
func (w *ConfigWatcher) Run(ctx context.Context) error {
	fileEvents, err := fsnotify.NewWatcher()
	if err != nil {
		return fmt.Errorf("watch configuration files: %w", err)
	}
	defer fileEvents.Close() //nolint:errcheck // nothing is lost
	current := w.InitialConfig
	w.watchConfigFolders(fileEvents, current)
	loadedHash := w.initialHash
	poll := time.NewTicker(w.pollIntervalFor(current))
	defer poll.Stop()
	debounce := time.NewTimer(w.DebounceDelay) // a start can take minutes, in which files may change
	defer debounce.Stop()
	for {
		var reply chan LoadedConfig
		select {
		case <-ctx.Done():
			return nil
		case event := <-fileEvents.Events:
			if event.Has(^fsnotify.Chmod) {
				debounce.Reset(w.DebounceDelay)
			}
			continue
		case err := <-fileEvents.Errors:
			w.Log.Warn("cannot watch the configuration, polling instead", "error", err)
			debounce.Reset(w.DebounceDelay)
			continue
		case <-debounce.C:
		case <-poll.C:
		case reply = <-w.reloadRequestsCh:
		}
		hash := w.hashConfigFiles(current.DaemonConfig)
		hasChanged := hash != loadedHash || slices.ContainsFunc(current.hashedLoadTestFiles, hashedLoadTestFile.hasChanged)
		if reply == nil && !hasChanged && !w.ShouldRetry() {
			continue
		}
		current = w.Load(ctx, current)
		w.watchConfigFolders(fileEvents, current)
		loadedHash = hash
		poll.Reset(w.pollIntervalFor(current))
		w.OnChange(current)
		if reply != nil {
			reply <- current
		}
	}
}

// pollIntervalFor keeps the cost of polling the same: reading 10,000 plans takes seconds.
func (w *ConfigWatcher) pollIntervalFor(s LoadedConfig) time.Duration {
	return w.PollInterval * time.Duration(max(1, len(s.PlansInForce)/1000))
}

// loadConfigOrKeepPrevious loads the plans and the daemon's file. If that is invalid, the old one stays.
func (w *ConfigWatcher) loadConfigOrKeepPrevious(ctx context.Context, before LoadedConfig) LoadedConfig {
	d, problems := LoadDaemonConfig(w.DaemonConfigFilePath, w.ComponentCatalog)
	if d == nil {
		d = before.DaemonConfig
		problems = append(problems, Problem{File: w.DaemonConfigFilePath, IsWarning: true, Message: "the previous version of the config file stays active until this is fixed"})
	}
	config := LoadPlansOrLastGoodAndStoreNew(ctx, d, w.ComponentCatalog, before, w.LastGoodPlanStore)
	config.Problems = append(config.Problems, problems...).SortedWithoutDuplicates()
	return config
}

// watchConfigFolders watches all folders with configuration. Adding a folder again does no harm.
func (w *ConfigWatcher) watchConfigFolders(fileEvents *fsnotify.Watcher, s LoadedConfig) {
	for _, folder := range w.foldersToWatch(s) {
		if err := fileEvents.Add(folder); err != nil {
			w.Log.Warn("cannot watch a folder, polling it instead", "folder", folder, "error", err)
		}
	}
}

// foldersToWatch lists the folders of the daemon's file, of load test summaries, and of the globs.
func (w *ConfigWatcher) foldersToWatch(s LoadedConfig) []string {
	folders := []string{filepath.Dir(w.DaemonConfigFilePath)}
	for _, summary := range s.hashedLoadTestFiles {
		folders = append(folders, filepath.Dir(summary.filePath))
	}
	for _, glob := range s.DaemonConfig.PlanGlobs {
		base, pattern := s.DaemonConfig.splitPlanGlob(glob)
		folders = append(folders, base)
		if !strings.Contains(pattern, "/") {
			continue
		}
		//nolint:errcheck // unreadable folders have no plans to watch
		_ = filepath.WalkDir(base, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.IsDir() && !strings.HasPrefix(entry.Name(), "..") {
				folders = append(folders, path)
			}
			return nil
		})
	}
	slices.Sort(folders)
	return slices.DeleteFunc(slices.Compact(folders), func(folder string) bool { return !isFolder(folder) })
}

// hashConfigFiles returns a hash of the daemon's file and all plans.
func (w *ConfigWatcher) hashConfigFiles(d *DaemonConfig) [sha256.Size]byte {
	sum := sha256.New()
	files, _, _ := d.findPlanFiles()
	for _, path := range files {
		_, _ = fmt.Fprintf(sum, "%q %x\n", path, hashContentOrErrorText(d.planFolders().readPlanFile(path)))
	}
	_, _ = fmt.Fprintf(sum, "%x", hashContentOrErrorText(strict.ReadRegularFile(os.OpenFile, w.DaemonConfigFilePath, strict.MaxTOMLFileBytes)))
	return [sha256.Size]byte(sum.Sum(nil))
}
