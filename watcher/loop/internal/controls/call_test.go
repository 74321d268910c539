package controls

import (
	"context"
	"errors"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/controlduty"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/jobtest"
)

// Whole lives of controls are in controls_test.go of package loop.

// panicking does so in each call.
type panicking struct{ control.Starter }

func (p panicking) FindControlStarter(rules.RollbackSpec, actions.RollbackSubject) (control.Starter, error) {
	return p, nil
}

func TestAReplicaWithoutItsLeaseOnlyStops(t *testing.T) {
	t.Setenv(panics.FatalEnvVar, "0")
	k := &Keeper{Loop: jobtest.New(t.Context()).Loop, Runner: panicking{}, ConfirmLease: func(context.Context) error { return errors.New("lost") }}
	if err := k.callStart(t.Context(), &controlduty.Duty{}); !errors.Is(err, control.ErrRefused) {
		t.Errorf("start: %v", err)
	}
	if err := k.callStop(t.Context(), &controlduty.Duty{}); !errors.Is(err, panics.ErrInternal) {
		t.Errorf("stop: %v", err)
	}
}
