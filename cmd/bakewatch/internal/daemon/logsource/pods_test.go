package logsource

import (
	"context"
	"io"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

func TestLogsOfPodsAreBounded(t *testing.T) {
	const stamp = "2026-03-02T02:00:01.000000001Z "
	deployedAt := time.Date(2026, 3, 2, 2, 0, 0, 0, time.UTC)
	for want, log := range map[string]string{
		"lines true, cut false, 3 no stock <*>, 3 last":  stamp + "ERROR no stock " + strings.Repeat("x", 10<<20) + "\n" + stamp + "ERROR last",
		"lines true, cut true":                           strings.Repeat(stamp+"ok\n", 1_000_000),
		"lines false, cut false":                         "unable to retrieve container logs for containerd://1",
		"lines true, cut false, 3 bad \ufffd red @ here": stamp + "ERROR bad \xff \x1b[31mred @ here\r\n",
	} {
		c := cluster.Container{Version: "2.0", OpenLog: func(context.Context, string, string, url.Values) (io.ReadCloser, error) {
			return io.NopCloser(strings.NewReader(log)), nil
		}}
		pods := Pods{
			Config:         &configs.LogSource{Timeout: rules.Duration(patience)},
			ListContainers: func(Target) []cluster.Container { return []cluster.Container{c, c, c, c, c} },
		}
		if got := describeSample(pods.ReadVersion(t.Context(), Target{Version: "2.0", DeployedAt: deployedAt}, deployedAt.Add(time.Hour))); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
