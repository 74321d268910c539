package replay

import (
	"fmt"
	"time"
)

// A replay's work depends on the time that a recording covers, and not on the size of its file.
const (
	maxRowDuration    = 24 * time.Hour
	maxRecordingYears = 10
	maxSteps          = 3_000_000
	maxClumpsPerRow   = 100_000
)

func (r ServiceRecording) checkSize(step time.Duration) error {
	if row := r.LongestRowDuration(); row > maxRowDuration {
		return fmt.Errorf("%s: its rows are %.0f hours apart, but at most 24 are allowed; check the times", r.Name, row.Hours())
	}
	if from, to := r.TimeRange(); to.After(from.AddDate(maxRecordingYears, 0, 0)) {
		return fmt.Errorf("%s: it lasts from %d to %d, but at most %d years are allowed; check the times", r.Name, from.Year(), to.Year(), maxRecordingYears)
	}
	steps := 0
	for _, m := range r.Measures {
		rows := len(m.TimeSeries.Rows)
		for _, route := range m.Routes {
			rows += len(route.Rows)
		}
		steps += rows * int((m.TimeSeries.UsualRowDuration+step-1)/step)
	}
	if steps > maxSteps {
		return fmt.Errorf("%s: its columns have %d steps of %s, but at most %d are allowed; split the recording", r.Name, steps, step, maxSteps)
	}
	return nil
}
