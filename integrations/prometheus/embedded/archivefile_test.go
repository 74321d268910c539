package embedded

import (
	"bytes"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
)

func TestArchiveRefusesOneSeriesTooMany(t *testing.T) {
	var size archiveSize
	if last, next := size.add(nil, maxArchiveSeries), size.add(nil, maxArchiveSeries+1); last != nil || next == nil {
		t.Error(last, next)
	}
}

type discardingAppender struct{ storage.Appender }

func (discardingAppender) Append(storage.SeriesRef, labels.Labels, int64, float64) (storage.SeriesRef, error) {
	return 1, nil
}

func FuzzOpenMetricsLine(f *testing.F) {
	f.Add([]byte(`up{job="a"} 1 1767225600`))
	f.Fuzz(func(t *testing.T, line []byte) {
		line, _, _ = bytes.Cut(line, []byte("\n"))
		if _, err := appendOpenMetricsLine(discardingAppender{}, line, labels.NewSymbolTable()); err != nil && !strings.Contains(err.Error(), "write samples like") {
			t.Errorf("an error without a hint: %v", err)
		}
	})
}
