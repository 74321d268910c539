package cli

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	prom "github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	"github.com/bakewatch/bakewatch/integrations/prometheus/history"
)

// The limits that protect a Prometheus from a replay. Lower ones in the daemon's file apply too.
const (
	maxConcurrentReplayQueries = 4
	maxReplayQueriesPerSecond  = 100
)

// maxPrometheusOutage is long enough for most restarts.
const maxPrometheusOutage = 5 * time.Minute

// openMetrics sets r.sampler. Its answers are deleted after a complete replay, unless --cache keeps them: the same
// address, such as a forwarded port, may lead to another server next time.
func (r *historyReplay) openMetrics(ctx context.Context, stop func(error)) (closeMetrics func(isComplete bool), err error) {
	c := history.Config{Now: r.now(), MaxOutage: maxPrometheusOutage, Stop: stop}
	var archive *embedded.Archive
	var server *prom.Sampler
	if r.options.dataPath != "" {
		if archive, err = embedded.OpenArchive(ctx, r.options.dataPath); err == nil {
			server, err = archive.NewSampler(slices.Collect(maps.Keys(r.config.PrometheusServers))...)
		}
	} else if server, err = openSampler(r.config, limitReplayQueries); err == nil {
		c.Folder, err = r.createAnswerFolder()
	}
	if err != nil {
		return nil, err
	}
	c.Server = server
	r.sampler = history.NewSampler(ctx, c)
	closeMetrics = func(isComplete bool) {
		if _ = server.Close(); archive != nil {
			_ = archive.Close()
		} else if isComplete && !r.sampler.HasGivenUpOnInstants() && r.options.cacheFolder == "" {
			_ = os.RemoveAll(c.Folder)
		}
	}
	for i, lane := range r.lanes {
		if name := lane.plan.PrometheusName; i == 0 || name != r.lanes[i-1].plan.PrometheusName {
			if err := r.sampler.CheckServer(name); err != nil {
				closeMetrics(false)
				return nil, withErrorHint(err, "check its url in %s, or read a copy of its data with --data", r.config.FilePath)
			}
		}
	}
	return closeMetrics, nil
}

func limitReplayQueries(c *prom.Config) {
	if c.MaxConcurrentQueries == 0 || c.MaxConcurrentQueries > maxConcurrentReplayQueries {
		c.MaxConcurrentQueries = maxConcurrentReplayQueries
	}
	if c.MaxQueriesPerSecond == 0 || c.MaxQueriesPerSecond > maxReplayQueriesPerSecond {
		c.MaxQueriesPerSecond = maxReplayQueriesPerSecond
	}
}

// createAnswerFolder returns a folder for these servers, or "" if the user has no cache.
func (r *historyReplay) createAnswerFolder() (string, error) {
	parent := r.options.cacheFolder
	if parent == "" {
		cache, err := os.UserCacheDir()
		if parent = filepath.Join(cache, "bakewatch", "replay"); err != nil || os.MkdirAll(parent, 0o700) != nil {
			return "", nil
		}
	}
	servers := map[string][]string{}
	for name, s := range r.config.PrometheusServers {
		servers[name] = []string{s.URL, s.TenantID, s.StoreDir}
	}
	folder := filepath.Join(parent, fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q", servers))))
	if answers, _ := os.ReadDir(folder); len(answers) > 0 && r.options.cacheFolder == "" {
		fmt.Fprintf(r.stderr, "Resuming with %d answers of an earlier replay. To start over, delete %s\n", len(answers), folder)
	}
	return folder, os.MkdirAll(folder, 0o700)
}
