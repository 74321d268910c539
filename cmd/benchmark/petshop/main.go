// Command petshop converts the PetShop data set to recordings for `bakewatch replay`:
//
//	go run ./cmd/benchmark/petshop IN OUT
//
// The data set is published at https://github.com/amazon-science/petshop-root-cause-analysis
// under CC-BY-4.0 (© Amazon.com, Inc. or its affiliates). It is not part of this repository.
//
// Each issue becomes a bad deployment at its target.timestamp. The data set has only ten minutes before an issue, so
// the recording of the healthy service is moved in time and put before it. That recording also gets good deployments,
// from its second day on.
package main

import (
	"encoding/csv"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// In seconds, like the times in the data set.
const (
	secondsPerMetricsRow               = 5 * 60
	minSecondsRecordedBeforeDeployment = 24 * 60 * 60 // before the first good deployment
	minSecondsRecordedAfterDeployment  = 30 * 60      // after the last good deployment
)

func main() {
	every := flag.Duration("every", 30*time.Minute, "time between good deployments")
	flag.Parse()
	if flag.NArg() != 2 || *every < time.Second {
		fmt.Fprintln(os.Stderr, "usage: petshop [-every 30m] IN OUT")
		os.Exit(2)
	}
	if err := convertDataSet(flag.Arg(0), flag.Arg(1), int64(every.Seconds())); err != nil {
		fmt.Fprintln(os.Stderr, "petshop:", err)
		os.Exit(1)
	}
}

// convertDataSet converts every folder that has a recording of the healthy service: high_traffic and low_traffic.
func convertDataSet(in, out string, every int64) error {
	found, err := filepath.Glob(filepath.Join(in, "*", "noissue"))
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return fmt.Errorf("%s has no folder */noissue", in)
	}
	for _, healthy := range found {
		folder := filepath.Dir(healthy)
		if err := convertFolder(folder, filepath.Join(out, filepath.Base(folder)), every); err != nil {
			return err
		}
	}
	return nil
}

// convertFolder writes a recording of the healthy service and of each issue, and incidents.csv.
func convertFolder(in, out string, every int64) error {
	healthy, err := readMetricsCSV(filepath.Join(in, "noissue", "metrics.csv"))
	if err != nil {
		return err
	}
	slow := medianP99(healthy)
	if err := writeRecording(out, "noissue", healthy, slow); err != nil {
		return err
	}
	deployments := append([][]string{{"time", "bad", "recording", "name"}}, inventGoodDeploymentsAsCSVLines(healthy, every)...)
	issues, err := filepath.Glob(filepath.Join(in, "train", "issue_*"))
	if err != nil {
		return err
	}
	for _, issue := range issues {
		name := filepath.Base(issue)
		rows, err := readMetricsCSV(filepath.Join(issue, "metrics.csv"))
		if err != nil {
			return err
		}
		at, err := readIssueStartTime(filepath.Join(issue, "target.json"))
		if err != nil {
			return err
		}
		if err := writeRecording(out, name, append(shiftRowsToEndAt(rows[0].startUnixSeconds, healthy), rows...), slow); err != nil {
			return err
		}
		deployments = append(deployments, []string{strconv.FormatInt(at, 10), "yes", name, name})
	}
	return writeCSVLines(filepath.Join(out, "incidents.csv"), deployments)
}

// inventGoodDeploymentsAsCSVLines returns the lines of incidents.csv for the good deployments.
func inventGoodDeploymentsAsCSVLines(healthy []metricsRow, every int64) (lines [][]string) {
	end := healthy[len(healthy)-1].startUnixSeconds + secondsPerMetricsRow
	for at := healthy[0].startUnixSeconds + minSecondsRecordedBeforeDeployment; at+minSecondsRecordedAfterDeployment <= end; at += every {
		lines = append(lines, []string{strconv.FormatInt(at, 10), "no", "noissue", ""})
	}
	return lines
}

// shiftRowsToEndAt moves the rows in time, so that they end at the given second.
func shiftRowsToEndAt(end int64, rows []metricsRow) []metricsRow {
	moved := slices.Clone(rows)
	for i := range moved {
		moved[i].startUnixSeconds += end - secondsPerMetricsRow - rows[len(rows)-1].startUnixSeconds
	}
	return moved
}

// readIssueStartTime returns when an issue became visible, in Unix seconds.
func readIssueStartTime(file string) (int64, error) {
	text, err := os.ReadFile(file) //nolint:gosec // a file of the folder that the user names
	if err != nil {
		return 0, err
	}
	var issue struct {
		Target struct{ Timestamp int64 }
	}
	if err := json.Unmarshal(text, &issue); err != nil {
		return 0, fmt.Errorf("%s: %w", file, err)
	}
	return issue.Target.Timestamp, nil
}

// writeRecording counts a request as slow if it takes longer than so many seconds.
func writeRecording(folder, name string, rows []metricsRow, slow float64) error {
	lines := [][]string{{"time", "total", "errors", "slow", "duration_sum"}}
	for _, r := range rows {
		lines = append(lines, r.toRecordingLine(slow))
	}
	return writeCSVLines(filepath.Join(folder, name+".csv"), lines)
}

func writeCSVLines(file string, lines [][]string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	f, err := os.Create(file) //nolint:gosec // in the folder that the user names
	if err != nil {
		return err
	}
	return errors.Join(csv.NewWriter(f).WriteAll(lines), f.Close())
}
