package incidents

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/watcher/replay"
)

// ErrNoRecordings is for a folder without CSV files.
var ErrNoRecordings = errors.New("the folder has no recordings (*.csv)")

// LoadRecordingsWithDeployments reads the recordings in a folder and its subfolders, with the deployments in their
// incidents.csv. It returns the problems of all files at once, as Problems.
func LoadRecordingsWithDeployments(folder string) ([]replay.ServiceRecording, error) {
	var recordings []replay.ServiceRecording
	var problems Problems
	err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if !entry.IsDir() {
			return nil
		}
		found, err := loadRecordingsOfFolder(path)
		if wrong, ok := asProblems(err); ok {
			problems = append(problems, wrong...)
		} else if err != nil {
			return err
		}
		recordings = append(recordings, prefixRecordingNamesWithFolder(folder, path, found)...)
		return nil
	})
	switch {
	case err != nil:
		return nil, fmt.Errorf("read recordings: %w", err)
	case len(problems) > 0:
		return nil, problems
	case len(recordings) == 0:
		return nil, fmt.Errorf("%s: %w", folder, ErrNoRecordings)
	}
	return recordings, nil
}

// prefixRecordingNamesWithFolder adds the path below the outermost folder to the names.
func prefixRecordingNamesWithFolder(outermost, folder string, recordings []replay.ServiceRecording) []replay.ServiceRecording {
	below, err := filepath.Rel(outermost, folder)
	if err != nil || below == "." {
		return recordings
	}
	for i := range recordings {
		recordings[i].Name = filepath.ToSlash(filepath.Join(below, recordings[i].Name))
	}
	return recordings
}

func loadRecordingsOfFolder(folder string) ([]replay.ServiceRecording, error) {
	files, err := filepath.Glob(filepath.Join(escapeGlob(folder), "*.csv"))
	if err != nil {
		return nil, err
	}
	var recordings []replay.ServiceRecording
	var labels []labelledDeployment
	var problems Problems
	for _, file := range files {
		if filepath.Base(file) == deploymentsFileName {
			labels, err = openAndParseFile(file, parseDeploymentsCSV)
		} else {
			var measures []replay.RecordedMeasure
			measures, err = openAndParseFile(file, parseCounts)
			recordings = append(recordings, newRecording(strings.TrimSuffix(filepath.Base(file), ".csv"), measures))
		}
		if wrong, ok := asProblems(err); ok {
			problems = append(problems, wrong...)
		} else if err != nil {
			return nil, err
		}
	}
	if len(problems) > 0 {
		return nil, problems
	}
	return recordings, assignDeploymentsByRecordingName(filepath.Join(folder, deploymentsFileName), labels, recordings)
}

func newRecording(name string, columns []replay.RecordedMeasure) replay.ServiceRecording {
	r := replay.ServiceRecording{Name: name}
	for _, column := range columns {
		if column.RuleName == replay.DurationsName {
			r.Durations, r.RouteDurations = replay.DurationSeries(column.TimeSeries), column.Routes
		} else {
			r.Measures = append(r.Measures, column)
		}
	}
	return r
}

func escapeGlob(path string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(path)
}

func openAndParseFile[T any](file string, read func(string, []byte) (T, error)) (none T, err error) {
	data, err := userfile.ReadBytes(file, maxCSVFileBytes)
	if err != nil {
		return none, err
	}
	return read(file, data)
}
