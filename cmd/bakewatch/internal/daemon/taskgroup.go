package daemon

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"
)

// taskGroup runs tasks concurrently. If one fails, the others are cancelled.
type taskGroup struct {
	*errgroup.Group
	ctx context.Context
}

func newTaskGroup(ctx context.Context) *taskGroup {
	g, ctx := errgroup.WithContext(ctx)
	return &taskGroup{g, ctx}
}

// startTask starts a task. context.Canceled doesn't count as a failure.
func (g *taskGroup) startTask(name string, part func(context.Context) error) {
	g.Go(func() error {
		if err := part(g.ctx); err != nil && !errors.Is(err, context.Canceled) {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	})
}
