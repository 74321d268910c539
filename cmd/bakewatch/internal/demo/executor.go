package demo

import (
	"context"
	"log/slog"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/rules"
)

// newShopExecutorKind returns the executor `use = "shop"`. A webhook can't start a control, and scripts would need a shell.
func newShopExecutorKind(s *shop.Shop) rules.ComponentKind {
	return rules.ComponentKind{Name: "shop", NewDefaultOptions: func() rules.ComponentOptions { return &shopExecutor{shop: s} }}
}

// shopExecutor is also its own options and factory.
type shopExecutor struct {
	shop   *shop.Shop
	target string
}

func (shopExecutor) Check() error                       { return nil }
func (shopExecutor) CheckControlOptions() error         { return nil }
func (shopExecutor) CheckControl(context.Context) error { return nil }
func (shopExecutor) IsIdempotent() bool                 { return true }

func (x shopExecutor) BuildExecutorFactory(string, *slog.Logger) (actions.ExecutorFactory, error) {
	return x, nil
}

func (x shopExecutor) NewExecutor(_ map[string]any, subject actions.RollbackSubject) (actions.Executor, error) {
	return shopExecutor{x.shop, subject.TargetVersion}, nil
}

func (x shopExecutor) LiveVersion(context.Context) (string, error) { return x.shop.LiveVersion(), nil }

func (x shopExecutor) Rollback(context.Context, string) error {
	return x.shop.SwitchAllToKnownVersion(x.target)
}

func (x shopExecutor) StartControl(context.Context, control.Order) error {
	return x.shop.StartControl(x.target)
}

func (x shopExecutor) StopControl(context.Context, control.Order) error {
	x.shop.StopControl()
	return nil
}
