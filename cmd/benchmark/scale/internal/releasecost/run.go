package releasecost

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/watcher"
)

// Run is a daemon that asks a Prometheus through a Meter. It is driven by its own commands, so any release can be measured.
type Run struct {
	Case
	Binary, Folder     string
	Prometheus, Daemon *os.Process
	StopDaemon         func()
	Meter              *Meter
	Out                io.Writer
}

// Measure announces each release when it is due, and prints its cost. It fails if a release is judged wrongly.
func (r Run) Measure(ctx context.Context, releases []Release) error {
	limits, ctx := errgroup.WithContext(ctx)
	ctx, cancel := context.WithCancel(ctx)
	limits.Go(func() error { return limitMemory(ctx, "Prometheus", r.Prometheus, maxOwnMB) })
	limits.Go(func() error { return limitMemory(ctx, "the daemon", r.Daemon, maxOwnMB) })
	err := r.measureReleases(ctx, releases)
	cancel()
	return errors.Join(limits.Wait(), err)
}

func (r Run) measureReleases(ctx context.Context, releases []Release) error {
	var results []result
	for _, release := range releases {
		found, err := r.follow(ctx, release)
		if err != nil {
			return fmt.Errorf("release %s: %w", versionName(release.number), err)
		}
		fmt.Fprint(r.Out, found.describe())
		results = append(results, found)
	}
	r.StopDaemon()
	reference, err := r.measureReference(ctx, releases[0].from)
	if err != nil {
		return err
	}
	fmt.Fprintf(r.Out, "reference: each_sample_once_cpu_s=%.2f two_graphs_cpu_s=%.2f\n", reference.samplesSeconds, reference.graphsSeconds)
	for _, found := range results {
		fmt.Fprint(r.Out, found.compare(reference))
		err = errors.Join(err, found.checkOutcome())
	}
	return err
}

// follow ends when the watch closes, a bad version is blamed, or the time is up.
func (r Run) follow(ctx context.Context, release Release) (result, error) {
	found := result{Release: release, bake: r.Bake}
	if late := time.Since(release.from); late > interval {
		return found, fmt.Errorf("it is %s late: use a quieter machine", late.Round(time.Second))
	}
	if err := r.addReading(ctx, &found, 0); err != nil {
		return found, err
	}
	_, err := r.runCommand(ctx, "announce", "--service", serviceName, "--version", versionName(release.number), "--previous", versionName(release.number-1))
	if err != nil {
		return found, err
	}
	patience := release.to.Sub(release.from)
	if release.isBad {
		patience = timeToFind
	}
	for age := interval; age <= patience; age += interval {
		if err := errors.Join(r.addReading(ctx, &found, age), r.readWatch(ctx, &found)); err != nil {
			return found, err
		}
		if found.watch.Outcome != "" || release.isBad && found.blamedBy != "" {
			break
		}
	}
	return found, nil
}

// addReading waits until the release has the age.
func (r Run) addReading(ctx context.Context, found *result, age time.Duration) error {
	errSleep := sleepUntil(ctx, found.from.Add(age))
	server, errServer := readUsage(r.Prometheus)
	daemon, errDaemon := readUsage(r.Daemon)
	next := reading{age: age, server: server, daemon: daemon, tally: found.readingAt(age).tally}
	next.add(r.Meter.take())
	found.readings = append(found.readings, next)
	return errors.Join(errSleep, errServer, errDaemon)
}

func (r Run) readWatch(ctx context.Context, found *result) error {
	output, err := r.runCommand(ctx, "show", serviceName, "--output", "json")
	if err != nil {
		return err
	}
	var watch watcher.WatchView
	if err := json.Unmarshal(output, &watch); err != nil {
		return err
	}
	if watch.Version != versionName(found.number) {
		return errors.New("the daemon has opened no watch")
	}
	found.watch = watch
	if found.blamedBy == "" && watch.Ruling != nil {
		found.blamedBy = watch.Ruling.DecidingRuleName
	}
	return nil
}

func (r Run) runCommand(ctx context.Context, name string, args ...string) ([]byte, error) {
	var problems strings.Builder
	command := exec.CommandContext(ctx, r.Binary, append([]string{name, "--config", "bakewatch.toml"}, args...)...)
	command.Env = append(os.Environ(), panics.FatalEnvVar+"=1")
	command.Dir, command.Stderr = r.Folder, &problems
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", name, err, &problems)
	}
	return output, nil
}

func sleepUntil(ctx context.Context, at time.Time) error {
	select {
	case <-time.After(time.Until(at)):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
