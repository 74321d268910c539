package logsource

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/logpattern"
)

const (
	// maxPods of a version are read, since all run the same code.
	maxPods = 3
	// tailLines of each are read. Kubernetes can't leave out those that aren't errors.
	tailLines = 10_000
	// crashLines hold a stack trace and what led to it.
	crashLines = 100
	// maxCrashLineBytes keeps all of them small.
	maxCrashLineBytes = 500
)

// Pods reads the logs of a followed workload's pods.
type Pods struct {
	Config         *configs.LogSource
	ListContainers func(t Target) []cluster.Container
}

// NotStartedError means that a version has no log, as when its image is missing or its pods are gone.
type NotStartedError struct{ version string }

func (e NotStartedError) Error() string { return "no container of " + e.version + " has started" }

// ReadVersion implements Source. It prefers containers that have crashed.
func (p Pods) ReadVersion(ctx context.Context, t Target, now time.Time) (*logpattern.Sample, error) {
	containers := p.choose(t, func(c cluster.Container) bool { return c.Version == t.Version })
	if len(containers) == 0 {
		return nil, NotStartedError{t.Version}
	}
	return p.sample(ctx, containers, t.DeployedAt.Add(-time.Duration(p.Config.Past)), now.Add(time.Minute)) // a node has its own clock
}

// ReadOthers implements Source.
func (p Pods) ReadOthers(ctx context.Context, t Target, now time.Time) (*logpattern.Sample, error) {
	return p.sample(ctx, p.choose(t, func(c cluster.Container) bool { return c.Version != t.Version }), t.DeployedAt, now)
}

// ReadPast implements Source. Call it early: a rollout deletes the old pods, and their logs with them.
func (p Pods) ReadPast(ctx context.Context, t Target) (*logpattern.Sample, error) {
	containers := p.choose(t, func(c cluster.Container) bool { return c.Version != t.Version })
	return p.sample(ctx, containers, t.DeployedAt.Add(-time.Duration(p.Config.Past)), t.DeployedAt)
}

// FindCrashed returns a container of the target that has crashed. It sends no request.
func (p Pods) FindCrashed(t Target) (cluster.Container, bool) {
	crashed := p.choose(t, func(c cluster.Container) bool { return c.Version == t.Version && c.HasCrashed })
	if len(crashed) == 0 {
		return cluster.Container{}, false
	}
	return crashed[0], true
}

// ReadCrash returns the last lines of a container's run that crashed.
func (p Pods) ReadCrash(ctx context.Context, c cluster.Container) (logpattern.Crash, error) {
	var lines []string
	_, err := p.read(ctx, c, c.IsCrashInPreviousRun, crashLines, func(line logpattern.Line) {
		lines = append(lines[max(0, len(lines)-crashLines+1):], logpattern.Excerpt(line.Text[:min(len(line.Text), maxCrashLineBytes)]))
	})
	return logpattern.NewCrash(c.Pod, c.Name, lines), err
}

func (p Pods) choose(t Target, isWanted func(cluster.Container) bool) []cluster.Container {
	var crashed, others []cluster.Container
	for _, c := range p.ListContainers(t) {
		switch {
		case !isWanted(c):
		case c.HasCrashed:
			crashed = append(crashed, c)
		default:
			others = append(others, c)
		}
	}
	all := slices.Concat(crashed, others)
	return all[:min(len(all), maxPods)]
}

// sample fails only if no log can be read: pods come and go.
func (p Pods) sample(ctx context.Context, containers []cluster.Container, from, to time.Time) (*logpattern.Sample, error) {
	sample := &logpattern.Sample{}
	var lastErr error
	for _, c := range containers {
		for _, isPrevious := range listRuns(c) {
			isCut, err := p.read(ctx, c, isPrevious, tailLines, func(line logpattern.Line) {
				if !line.At.Before(from) && line.At.Before(to) {
					sample.Add(line)
				}
			})
			if err != nil {
				lastErr = err
			}
			sample.IsCut = sample.IsCut || isCut
		}
	}
	if lastErr != nil && !sample.HasLines {
		return nil, lastErr
	}
	return sample, nil
}

// listRuns returns the values of the parameter previous that lead to different logs.
func listRuns(c cluster.Container) []bool {
	if c.IsCrashInPreviousRun && c.IsRunning {
		return []bool{true, false}
	}
	return []bool{c.IsCrashInPreviousRun}
}

func (p Pods) read(ctx context.Context, c cluster.Container, isPrevious bool, limit int, add func(logpattern.Line)) (isCut bool, err error) {
	timeout := time.Duration(p.Config.Timeout)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	options := url.Values{"container": {c.Name}, "previous": {strconv.FormatBool(isPrevious)}, "timestamps": {"true"}, "tailLines": {strconv.Itoa(limit)}}
	body, err := c.OpenLog(ctx, c.Namespace, c.Pod, options)
	if err != nil {
		return false, fmt.Errorf("pod %s: %w", c.Pod, explainFailure(ctx, timeout, err))
	}
	defer body.Close()
	limited := &io.LimitedReader{R: body, N: maxResponseBytes}
	count, err := scanLines(limited, limit, add)
	if err != nil {
		return true, fmt.Errorf("pod %s: %w", c.Pod, explainFailure(ctx, timeout, err))
	}
	return count == limit || limited.N == 0, nil
}

// scanLines skips the rest of a long line, and what has no time: that is the kubelet's own text.
func scanLines(r io.Reader, limit int, add func(logpattern.Line)) (count int, err error) {
	buffered := bufio.NewReaderSize(r, logpattern.MaxLineBytes)
	for ; count < limit; count++ {
		start, hasMore, err := buffered.ReadLine()
		stamp, text, _ := strings.Cut(string(start), " ")
		for hasMore && err == nil {
			_, hasMore, err = buffered.ReadLine()
		}
		if at, invalid := time.Parse(time.RFC3339Nano, stamp); invalid == nil {
			add(logpattern.Line{At: at, Text: text})
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return count, err
		}
	}
	return count, nil
}
