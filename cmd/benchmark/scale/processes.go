package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
)

// process is a server that has /metrics.
type process struct {
	url    string
	stop   func()
	handle *os.Process
}

// startProcess writes the files, starts the program in the folder, and waits until the metric is above zero.
func startProcess(ctx context.Context, folder string, address net.Addr, files map[string]string, env []string, readyMetric, program string, args ...string) (*process, error) {
	logName := filepath.Join("logs", filepath.Base(program)+".log") // beside its file, every line would make the daemon look for changes
	files[logName] = ""
	for name, text := range files {
		path := filepath.Join(folder, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o750), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			return nil, err
		}
	}
	log, err := os.Create(filepath.Join(folder, logName)) //nolint:gosec // in our own folder
	if err != nil {
		return nil, err
	}
	defer log.Close() //nolint:errcheck // only the process writes
	ctx, kill := context.WithCancel(ctx)
	command := exec.CommandContext(ctx, program, args...)
	command.Env = append(os.Environ(), panics.FatalEnvVar+"=1")
	command.Dir, command.Env, command.Stdout, command.Stderr = folder, append(os.Environ(), env...), log, log
	command.Cancel, command.WaitDelay = func() error { return command.Process.Signal(os.Interrupt) }, 15*time.Second
	if err := command.Start(); err != nil {
		kill()
		return nil, err
	}
	var running sync.WaitGroup
	running.Go(func() { _ = command.Wait(); kill() })
	p := &process{url: "http://" + address.String(), handle: command.Process, stop: func() { kill(); running.Wait() }}
	err = waitUntil(ctx, program+" is ready", 15*time.Minute, func() bool {
		m, _ := p.readMetrics(ctx)
		return m.sum(readyMetric) > 0
	})
	if err != nil {
		p.stop()
	}
	return p, err
}

// metrics is the text of /metrics.
type metrics string

func (p *process) readMetrics(ctx context.Context) (metrics, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url+"/metrics", nil)
	if err != nil {
		return "", err
	}
	request.Header.Set("Accept-Encoding", "identity")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close() //nolint:errcheck // it was only read
	text, err := io.ReadAll(response.Body)
	return metrics(text), err
}

// sum adds the series whose line starts like this.
func (m metrics) sum(start string) (sum float64) {
	for line := range strings.Lines(string(m)) {
		if strings.HasPrefix(line, start) {
			value, _ := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
			sum += value
		}
	}
	return sum
}

func (m metrics) cpuSeconds() float64 { return m.sum("process_cpu_seconds_total ") }
func (m metrics) residentMB() float64 { return m.sum("process_resident_memory_bytes ") / 1e6 }

// queryCount counts instant and range queries, of a Prometheus.
func (m metrics) queryCount() float64 {
	return m.sum(`prometheus_http_request_duration_seconds_count{handler="/api/v1/query`)
}

func startPrometheus(ctx context.Context, folder string, s *services) (*process, error) {
	address, err := freeport.Reserve(ctx)
	if err != nil {
		return nil, err
	}
	config := fmt.Sprintf("scrape_configs:\n- job_name: services\n  scrape_interval: %s\n  honor_labels: true\n  static_configs:\n", interval)
	for target := range targetCount {
		config += fmt.Sprintf("  - {targets: [%q], labels: {__metrics_path__: /metrics/%d, instance: target-%[2]d}}\n", s.server.Listener.Addr(), target)
	}
	// By default, collecting garbage takes a third of Prometheus' CPU, and it shares the cores with the daemon.
	return startProcess(ctx, folder, address, map[string]string{"prometheus.yml": config}, []string{"GOGC=400"}, "prometheus_tsdb_head_series ",
		"prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", "--web.listen-address="+address.String())
}

func (r *run) startDaemon(ctx context.Context, folder, plan string, planCount int) (*process, error) {
	address, errAddress := freeport.Reserve(ctx)
	program, errPath := filepath.Abs(r.bakewatchPath)
	if err := errors.Join(errAddress, errPath); err != nil {
		return nil, err
	}
	profiling := ""
	if r.profilingAddress != "" {
		profiling = fmt.Sprintf("pprof_listen = %q", r.profilingAddress)
	}
	files := map[string]string{
		"bakewatch.toml": strings.NewReplacer("<pprof>", profiling, "<prometheus>", r.queryURL, "<listen>", address.String(), "<services>", r.services.server.URL).Replace(daemonFile),
		"secret":         "whsec_" + strings.Repeat("c2NhbGUh", 6),
	}
	judge := ""
	if r.judge != "" {
		judge = fmt.Sprintf("judge = %q", r.judge)
	}
	for i := range planCount {
		files["plans/"+serviceName(i)+".toml"] = strings.NewReplacer("<service>", serviceName(i), "<judge>", judge, "<bake>", rules.Duration(r.bake).String()).Replace(plan)
	}
	return startProcess(ctx, folder, address, files, nil, "bakewatch_active ", program, "run", "--config", "bakewatch.toml")
}
