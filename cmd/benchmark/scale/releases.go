package main

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/scale/internal/releasecost"
	"github.com/bakewatch/bakewatch/integrations/freeport"
)

// maxTimeBesideBakes is for writing the samples, the bad release and the reference.
const maxTimeBesideBakes = 30 * time.Minute

// measureReleasesOfAll gives each binary a Prometheus of its own, one after the other.
func measureReleasesOfAll(ctx context.Context, o options) error {
	c := releasecost.Case{Pods: o.podCount, Routes: o.routeCount, Bake: time.Duration(o.bakeMinutes) * time.Minute}
	if o.measuresLooks {
		return o.runInTemporaryFolder(func(folder string) error { return measureLooks(ctx, c, folder) })
	}
	binaries := []string{o.bakewatchPath}
	if o.besidePath != "" {
		binaries = append(binaries, o.besidePath)
	}
	_, err := exec.LookPath("prometheus")
	for _, binary := range binaries {
		_, errBinary := os.Stat(binary)
		err = errors.Join(err, errBinary)
	}
	if err := errors.Join(c.Check(), err); err != nil {
		return err
	}
	for _, binary := range binaries {
		fmt.Printf("binary: %s pods=%d routes=%d minutes=%d\n", binary, c.Pods, c.Routes, o.bakeMinutes)
		err = errors.Join(err, o.runInTemporaryFolder(func(folder string) error { return measureReleases(ctx, c, binary, folder) }))
	}
	return err
}

func measureReleases(ctx context.Context, c releasecost.Case, binary, folder string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*c.Bake+maxTimeBesideBakes)
	defer cancel()
	releases, err := c.WriteSamples(ctx, filepath.Join(folder, "tsdb"))
	if err != nil {
		return fmt.Errorf("write the samples: %w", err)
	}

	daemonAddress, errDaemon := freeport.Reserve(ctx)
	binary, errPath := filepath.Abs(binary)
	if err := errors.Join(errDaemon, errPath); err != nil {
		return err
	}
	prometheus, err := serveWrittenSamples(ctx, folder)
	if err != nil {
		return err
	}
	defer prometheus.stop()
	meter := &releasecost.Meter{PrometheusURL: prometheus.url}
	proxy := httptest.NewServer(meter)
	defer proxy.Close()
	daemon, err := startProcess(ctx, folder, daemonAddress, c.Files(proxy.URL, daemonAddress.String()), nil, "bakewatch_active ", binary, "run", "--config", "bakewatch.toml")
	if err != nil {
		return err
	}
	defer daemon.stop()
	return releasecost.Run{
		Case: c, Binary: binary, Folder: folder, Meter: meter, Out: os.Stdout,
		Prometheus: prometheus.handle, Daemon: daemon.handle, StopDaemon: daemon.stop,
	}.Measure(ctx, releases)
}

func serveWrittenSamples(ctx context.Context, folder string) (*process, error) {
	address, err := freeport.Reserve(ctx)
	if err != nil {
		return nil, err
	}
	// With longer blocks allowed, Prometheus would spend CPU on merging ours.
	return startProcess(ctx, folder, address, map[string]string{"prometheus.yml": ""}, nil, "prometheus_ready ",
		"prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", "--storage.tsdb.max-block-duration=2h", "--web.listen-address="+address.String())
}
