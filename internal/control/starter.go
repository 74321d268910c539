// Package control has the types of a control: one instance of a rollback's target, which Bakewatch starts beside a version
// in trouble. If it is fine, the version is to blame. If it is as bad, a rollback wouldn't help.
//
// The judge compares the two (course/control.go), watcher/startedcontrol.go journals each step, and the loop's package
// controls calls the Starter.
package control

import (
	"context"
	"errors"
	"time"
)

const (
	// Lifetime has room for a slow start, a warm-up, and some minutes of a quiet service.
	Lifetime = 15 * time.Minute
	// StartTimeout has room for pulling an image.
	StartTimeout = 5 * time.Minute
	// StopTimeout outlasts Kubernetes' usual grace period, and a last scrape.
	StopTimeout = 90 * time.Second
)

// Starter is optional for an executor. The control runs the target of the executor's subject.
type Starter interface {
	// CheckControl says why the service would get none. It changes nothing. The subject may have no versions.
	CheckControl(ctx context.Context) error
	// StartControl returns once the instance is ready for users. StopControl follows also after an error.
	StartControl(ctx context.Context, o Order) error
	// StopControl returns once it is gone. That there is none is no error, and another process may have started it.
	StopControl(ctx context.Context, o Order) error
}

// Order names one control.
type Order struct {
	// Key stays the same after a restart. It has only lower-case letters and digits.
	Key string `json:"key"`
	// Lifetime is after how long it should end by itself, in case no daemon is left to stop it.
	Lifetime time.Duration `json:"lifetime"`
	// IsUnasked says that the plan doesn't write control = true. The executor then refuses whatever may rely on running alone.
	IsUnasked bool `json:"unasked,omitempty"`
}

// The errors of StartControl that mean more than a failure.
var (
	// ErrTargetBroken says that the version itself can't run, so a rollback wouldn't work either.
	ErrTargetBroken = errors.New("it can't run")
	// ErrRefused says that nothing was started, so nothing has to be stopped.
	ErrRefused = errors.New("none was started")
)

// Options is optional for those of an [executor.NAME]. Without it, a plan can't ask that executor for a control.
type Options interface {
	// CheckControlOptions says what the executor's table lacks. It does no IO.
	CheckControlOptions() error
}
