package picturetest_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
)

func TestRowsAndStepsCountTheSameRequests(t *testing.T) {
	past := picturetest.Scene{Before: picturetest.Failing(0.3, 0.1)}.Past()
	var ofSteps, ofRows picture.Answers
	for _, step := range past.HealthySteps() {
		ofSteps.Add(step.Whole.Answers)
	}
	for _, row := range past.Minutes.Last(30 * time.Minute) {
		ofRows.Add(row.Answers)
	}
	if ofSteps != ofRows || ofRows.All != 540 {
		t.Errorf("steps: %+v, rows: %+v", ofSteps, ofRows)
	}
}
