package embedded

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
	"github.com/prometheus/prometheus/storage"

	"github.com/bakewatch/bakewatch/internal/userfile"
)

// Samples go to disk, but series stay in memory.
const (
	maxArchiveBytes      = 16 << 30
	maxArchiveSeries     = 250_000
	maxArchiveLabelBytes = 128 << 20
)

// archiveSize counts what a file has brought so far, after gzip.
type archiveSize struct {
	textBytes, labelBytes int64
	lastSeries            storage.SeriesRef // a head numbers them from 1
}

func (s *archiveSize) add(line []byte, series storage.SeriesRef) error {
	if s.textBytes += int64(len(line)) + 1; series > s.lastSeries {
		s.lastSeries, s.labelBytes = series, s.labelBytes+int64(len(line))
	}
	if s.textBytes > maxArchiveBytes || s.lastSeries > maxArchiveSeries || s.labelBytes > maxArchiveLabelBytes {
		return errors.New("the file has more than 250,000 series, 128 MiB of their names or 16 GiB; export only the metrics of your plans")
	}
	return nil
}

// loadOpenMetricsFile parses line by line, so that errors have a line number and a large file needs no memory.
func loadOpenMetricsFile(ctx context.Context, path string, store storage.Appendable) error {
	if err := userfile.CheckSize(path, maxArchiveBytes); err != nil {
		return err
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	var text io.Reader = file
	if filepath.Ext(path) == ".gz" {
		if text, err = gzip.NewReader(file); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	lines, appender, symbols := bufio.NewScanner(userfile.NewDecoder(text)), store.Appender(ctx), labels.NewSymbolTable()
	number, size := 1, archiveSize{}
	for ; lines.Scan(); number++ {
		series, err := appendOpenMetricsLine(appender, lines.Bytes(), symbols)
		if err = cmp.Or(err, size.add(lines.Bytes(), series)); err != nil {
			return errors.Join(fmt.Errorf("%s:%d: %w", path, number, err), appender.Rollback())
		}
		if number%10_000 == 0 {
			if err := errors.Join(appender.Commit(), ctx.Err()); err != nil {
				return err
			}
			appender = store.Appender(ctx)
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return errors.Join(fmt.Errorf("%s:%d: the line is longer than 64 KiB; write one sample in each line", path, number), appender.Rollback())
	}
	if err := errors.Join(appender.Commit(), lines.Err()); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func appendOpenMetricsLine(appender storage.Appender, line []byte, symbols *labels.SymbolTable) (storage.SeriesRef, error) {
	const example = `write samples like http_requests_total{code="200"} 17 1767225600`
	if line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\ufeff"))); len(line) == 0 || line[0] == '#' {
		return 0, nil
	}
	p := textparse.NewOpenMetricsParser(append(slices.Clip(line), '\n'), symbols)
	if _, err := p.Next(); err != nil {
		return 0, fmt.Errorf("%w; %s", err, example)
	}
	_, millis, value := p.Series()
	if millis == nil || *millis >= 1e14 {
		return 0, errors.New("the sample needs a time in Unix seconds; " + example)
	}
	var series labels.Labels
	p.Labels(&series)
	return appender.Append(0, series, *millis, value)
}
