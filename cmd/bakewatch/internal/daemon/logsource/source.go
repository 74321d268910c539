// Package logsource reads samples of a version's logs: from Loki or VictoriaLogs (Store), or from Kubernetes (Pods).
// Every request is bounded in time and size, and no error repeats a line.
package logsource

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/bakewatch/bakewatch/internal/logpattern"
	"github.com/bakewatch/bakewatch/rules"
)

// maxResponseBytes bounds what is read of one response.
const maxResponseBytes = 16 << 20

// Target is the version whose logs are read.
type Target struct {
	Lane       rules.LaneID
	Version    string // as it was announced
	Label      string // as the metrics name it, and so probably the logs
	DeployedAt time.Time
}

// Source reads error lines.
type Source interface {
	// ReadVersion returns the target's newest lines.
	ReadVersion(ctx context.Context, t Target, now time.Time) (*logpattern.Sample, error)
	// ReadOthers returns those of other versions since the deployment, if the source can tell versions apart.
	ReadOthers(ctx context.Context, t Target, now time.Time) (*logpattern.Sample, error)
	// ReadPast returns the newest lines from before the deployment.
	ReadPast(ctx context.Context, t Target) (*logpattern.Sample, error)
}

// explainFailure leaves out the address, which has the whole query.
func explainFailure(ctx context.Context, timeout time.Duration, err error) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("no answer within %s", rules.Duration(timeout))
	}
	if failed, hasURL := errors.AsType[*url.Error](err); hasURL {
		return failed.Err
	}
	return err
}
