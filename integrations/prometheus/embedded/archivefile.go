package embedded

import (
	"bufio"
	"bytes"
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

// loadOpenMetricsFile parses line by line, so that errors have a line number and a large file needs no memory.
func loadOpenMetricsFile(ctx context.Context, path string, store storage.Appendable) error {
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
	number := 1
	for ; lines.Scan(); number++ {
		if err := appendOpenMetricsLine(appender, lines.Bytes(), symbols); err != nil {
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

func appendOpenMetricsLine(appender storage.Appender, line []byte, symbols *labels.SymbolTable) error {
	const example = `write samples like http_requests_total{code="200"} 17 1767225600`
	if line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\ufeff"))); len(line) == 0 || line[0] == '#' {
		return nil
	}
	p := textparse.NewOpenMetricsParser(append(slices.Clip(line), '\n'), symbols)
	if _, err := p.Next(); err != nil {
		return fmt.Errorf("%w; %s", err, example)
	}
	_, millis, value := p.Series()
	if millis == nil || *millis >= 1e14 {
		return errors.New("the sample needs a time in Unix seconds; " + example)
	}
	var series labels.Labels
	p.Labels(&series)
	_, err := appender.Append(0, series, *millis, value)
	return err
}
