package main

import (
	"encoding/csv"
	"fmt"
	"math"
	"os"
	"strconv"
)

// metricsRow has five minutes of PetSite, the component that users see. Unknown values are NaN.
type metricsRow struct {
	startUnixSeconds    int64
	requestCount        float64
	availabilityPercent float64
	meanSeconds         float64
	latencyPercentiles  latencyPercentiles
}

// metricsHeaderLineCount of a metrics.csv: component, metric, statistic, index name.
const metricsHeaderLineCount = 4

func readMetricsCSV(file string) ([]metricsRow, error) {
	f, err := os.Open(file) //nolint:gosec // a file of the folder that the user names
	if err != nil {
		return nil, err
	}
	defer f.Close()
	lines, err := csv.NewReader(f).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if len(lines) <= metricsHeaderLineCount {
		return nil, fmt.Errorf("%s: no rows below its header", file)
	}
	columns := map[string]int{}
	for i, component := range lines[0] {
		columns[component+" "+lines[1][i]+" "+lines[2][i]] = i
	}
	rows := make([]metricsRow, len(lines)-metricsHeaderLineCount)
	for i, cells := range lines[metricsHeaderLineCount:] {
		if rows[i], err = parseMetricsRow(cells, columns); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", file, metricsHeaderLineCount+i+1, err)
		}
	}
	return rows, nil
}

// parseMetricsRow reads one line. columns maps "component metric statistic" to a column.
func parseMetricsRow(cells []string, columns map[string]int) (r metricsRow, err error) {
	var time float64
	for name, value := range map[string]*float64{
		"microservice metric statistic": &time,
		"PetSite requests Sum":          &r.requestCount,
		"PetSite availability Average":  &r.availabilityPercent,
		"PetSite latency Average":       &r.meanSeconds,
		"PetSite latency p50":           &r.latencyPercentiles[0],
		"PetSite latency p90":           &r.latencyPercentiles[1],
		"PetSite latency p95":           &r.latencyPercentiles[2],
		"PetSite latency p99":           &r.latencyPercentiles[3],
	} {
		column, ok := columns[name]
		if !ok {
			return r, fmt.Errorf("column %q is missing", name)
		}
		if cells[column] == "" {
			*value = math.NaN()
		} else if *value, err = strconv.ParseFloat(cells[column], 64); err != nil {
			return r, fmt.Errorf("%s: %w", name, err)
		}
	}
	r.startUnixSeconds = int64(time)
	return r, nil
}

// toRecordingLine returns a line of the recording: time, all requests, errors, slow requests, and the sum of durations.
func (r metricsRow) toRecordingLine(slow float64) []string {
	total := math.Round(r.requestCount)
	return []string{
		strconv.FormatInt(r.startUnixSeconds, 10), formatCountOrEmpty(total), formatCountOrEmpty(total * (1 - r.availabilityPercent/100)), formatCountOrEmpty(total * estimateShareSlowerThan(slow, r.latencyPercentiles)),
		strconv.FormatFloat(total*r.meanSeconds, 'f', 2, 64),
	}
}

// formatCountOrEmpty returns nothing for an unknown number.
func formatCountOrEmpty(n float64) string {
	if math.IsNaN(n) {
		return ""
	}
	return strconv.FormatFloat(math.Round(n), 'f', 0, 64)
}
