package report

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/watcher/internal/controlduty"
)

func TestOutputOfAControlsScriptStaysOut(t *testing.T) {
	for _, err := range []error{errors.New("secret"), fmt.Errorf("%w: secret", control.ErrTargetBroken)} {
		step, _ := controlduty.Next(control.Run{Version: "1.0"}, controlduty.Facts{Now: time.Now(), Report: controlduty.Report{StartErr: err}})
		if text := describeEndOfControl(step.Run); strings.Contains(text, "secret") || !strings.Contains(text, "control") {
			t.Error(text)
		}
	}
}
