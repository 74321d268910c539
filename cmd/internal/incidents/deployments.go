package incidents

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/replay"
)

const deploymentsFileName = "incidents.csv"

// The columns of that file. Only time and bad are required.
const (
	columnIsBadDeployment = "bad"
	columnRecoveryTime    = "until"
	columnRecordingName   = "recording"
	columnDeploymentName  = "name"
)

const deploymentsHeaderHint = `begin the file with "time,bad", and optionally until, recording and name`

type labelledDeployment struct {
	recordingName string // empty: the only recording
	lineNumber    int
	recoveredAt   time.Time // zero: the end of the recording
	replay.DeploymentToReplay
}

func parseDeploymentsCSV(file string, data []byte) ([]labelledDeployment, error) {
	r, err := readTable(file, data, deploymentsHeaderHint)
	if err != nil {
		return nil, err
	}
	columns := r.parseDeploymentsHeader()
	if len(r.collectedProblems) > 0 {
		return nil, r.allProblems()
	}
	var labels []labelledDeployment
	err = r.forEachRow(maxDeploymentRows, func(line int, cells []string) {
		labels = append(labels, r.parseDeploymentsLine(line, columns, cells))
	})
	return labels, err
}

func (r *table) parseDeploymentsHeader() []string {
	columns := r.columns
	known := []string{columnTime, columnIsBadDeployment, columnRecoveryTime, columnRecordingName, columnDeploymentName}
	for i, column := range columns {
		if !slices.Contains(known, column) || slices.Contains(columns[:i], column) {
			r.addProblem(r.headerLine, deploymentsHeaderHint, "unknown or repeated column %q", column)
		}
	}
	if !slices.Contains(columns, columnTime) || !slices.Contains(columns, columnIsBadDeployment) {
		r.addProblem(r.headerLine, deploymentsHeaderHint, "the header is %q", strings.Join(columns, ","))
	}
	return columns
}

func (r *problemCollector) parseDeploymentsLine(line int, columns, cells []string) labelledDeployment {
	l := labelledDeployment{lineNumber: line}
	for i, column := range columns {
		var err error
		switch cell := cells[i]; column {
		case columnTime:
			l.DeployedAt, err = ParseUnixOrRFC3339Time(cell)
		case columnRecoveryTime:
			if cell != "" {
				l.recoveredAt, err = ParseUnixOrRFC3339Time(cell)
			}
		case columnIsBadDeployment:
			l.IsBad, err = parseYesOrNo(cell)
		case columnRecordingName:
			l.recordingName = cell
		case columnDeploymentName:
			l.Name = cell
		}
		if err != nil {
			r.addProblem(line, "", "%s: %v", column, err)
		}
	}
	if !l.recoveredAt.IsZero() && !l.recoveredAt.After(l.DeployedAt) {
		r.addProblem(line, "write when the trouble was over", "until %s isn't after the deployment", l.recoveredAt.Format(time.RFC3339))
	}
	if l.Name == "" {
		l.Name = l.DeployedAt.Format(time.RFC3339)
	}
	return l
}

func parseYesOrNo(s string) (bool, error) {
	switch strings.ToLower(s) {
	case "true", "yes", "y", "1", "1.0":
		return true, nil
	case "false", "no", "n", "0", "0.0":
		return false, nil
	}
	return false, fmt.Errorf("%q isn't true or false", s)
}

func assignDeploymentsByRecordingName(file string, labels []labelledDeployment, recordings []replay.ServiceRecording) error {
	r := &problemCollector{fileName: file}
	goodNamed := slices.ContainsFunc(labels, func(l labelledDeployment) bool { return !l.IsBad })
	for i := range recordings {
		recordings[i].KnowsAllGoodDeployments = goodNamed
	}
	for _, l := range labels {
		i := slices.IndexFunc(recordings, func(rec replay.ServiceRecording) bool { return rec.Name == l.recordingName })
		if l.recordingName == "" && len(recordings) == 1 {
			i = 0
		}
		if i < 0 {
			r.addProblem(l.lineNumber, "write a file name of this folder without .csv into the column recording", "unknown recording %q", l.recordingName)
			continue
		}
		rec := &recordings[i]
		from, to := rec.TimeRange()
		if l.DeployedAt.Before(from) || !l.DeployedAt.Before(to) {
			r.addProblem(l.lineNumber, fmt.Sprintf("%s has data from %s to %s", rec.Name, from.Format(time.RFC3339), to.Format(time.RFC3339)),
				"no data at %s", l.DeployedAt.Format(time.RFC3339))
			continue
		}
		rec.KnownDeployments = append(rec.KnownDeployments, l.DeploymentToReplay)
		if l.IsBad {
			if l.recoveredAt.IsZero() {
				l.recoveredAt = to
			}
			rec.UnhealthyPeriods = append(rec.UnhealthyPeriods, rules.TimeRange{From: l.DeployedAt, To: l.recoveredAt})
		}
	}
	if found := r.allProblems(); len(found) > 0 {
		return found
	}
	return nil
}
