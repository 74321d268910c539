package loop

import (
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/desk"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/schedule"
)

type (
	// Journal is [watcher.Journal].
	Journal = watcher.Journal
	// Sampler is [rules.Sampler].
	Sampler = rules.Sampler
	// RollbackSwitch stores whether rollbacks are disarmed.
	RollbackSwitch = desk.RollbackSwitch
	// OpenWatchCounts counts open watches by their state.
	OpenWatchCounts = lanes.OpenWatchCounts
	// MissedTicks is a series of ticks at which some rules weren't evaluated in time.
	MissedTicks = schedule.MissedTicks

	// frontDesk gives an Owner the methods of its desk, without an exported field.
	frontDesk = desk.Desk
)

// CurrentMissedTicks returns the series that goes on, or zero. It doesn't wait for the loop.
func (o *Owner) CurrentMissedTicks() MissedTicks { return o.scheduler.CurrentMissedTicks() }
