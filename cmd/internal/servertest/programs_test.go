//go:build long || servers

package servertest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang/snappy"

	"github.com/prometheus/prometheus/prompb"

	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/integrations/prometheus"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func retryUntilNoError(t *testing.T, try func() error) {
	t.Helper()
	deadline := time.After(2 * time.Minute)
	for err := try(); err != nil; err = try() {
		select {
		case <-deadline:
			t.Fatal(err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

func findFreeAddress(t *testing.T) string {
	t.Helper()
	address, err := freeport.Reserve(t.Context())
	must(t, err)
	return address.String()
}

// startProgram runs a program in a new folder, or skips the test without it. CI has those from Debian.
func startProgram(t *testing.T, name string, args ...string) (kill func()) {
	t.Helper()
	version, err := exec.CommandContext(t.Context(), name, "--version").CombinedOutput()
	isRequired := os.Getenv("CI") != "" && name != "thanos"
	if errors.Is(err, exec.ErrNotFound) && !isRequired {
		t.Skipf("SKIPPED: there is no %s on PATH; see tools/servers/install", name)
	}
	t.Log(name, strings.SplitN(string(version), "\n", 2)[0])
	var output strings.Builder
	command := exec.CommandContext(t.Context(), name, args...)
	command.Dir, command.Stdout, command.Stderr = t.TempDir(), &output, &output
	must(t, command.Start())
	kill = sync.OnceFunc(func() { _, _ = command.Process.Kill(), command.Wait() })
	t.Cleanup(func() {
		if kill(); t.Failed() {
			t.Logf("the end of the log of %s:\n%s", name, output.String()[max(0, output.Len()-1000):])
		}
	})
	return kill
}

func startPrometheus2(t *testing.T, all []prompb.TimeSeries) prometheus.Config {
	address := findFreeAddress(t)
	startProgram(t, "prometheus", "--config.file="+os.DevNull, "--storage.tsdb.path=data", "--web.listen-address="+address, "--web.enable-remote-write-receiver", "--enable-feature=native-histograms")
	writeSeries(t, "http://"+address+"/api/v1/write", http.Header{}, all)
	return prometheus.Config{URL: "http://" + address}
}

func startVictoriaMetrics(t *testing.T, all []prompb.TimeSeries) prometheus.Config {
	address := findFreeAddress(t)
	startProgram(t, "victoria-metrics", "-storageDataPath=data", "-httpListenAddr="+address, "-search.minStalenessInterval=5m")
	writeSeries(t, "http://"+address+"/api/v1/write", http.Header{}, all)
	return prometheus.Config{URL: "http://" + address}
}

// writeSeries uses remote write, and repeats until the server is ready.
func writeSeries(t *testing.T, url string, header http.Header, all []prompb.TimeSeries) {
	t.Helper()
	body, err := (&prompb.WriteRequest{Timeseries: all}).Marshal()
	must(t, err)
	retryUntilNoError(t, func() error {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, bytes.NewReader(snappy.Encode(nil, body)))
		must(t, err)
		request.Header = header
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if text, _ := io.ReadAll(response.Body); response.StatusCode >= 300 {
			return fmt.Errorf("%s: %s: %s", url, response.Status, text)
		}
		return nil
	})
}

func newSampler(t *testing.T, cfg prometheus.Config) *prometheus.Sampler {
	t.Helper()
	cfg.QueryTimeout, cfg.MaxQueriesPerSecond = time.Minute, 1e6
	source, err := prometheus.NewSource("main", cfg)
	must(t, err)
	sampler, err := prometheus.NewSampler(nil, source)
	must(t, err)
	t.Cleanup(func() { _ = sampler.Close() })
	return sampler
}
