package loop

import (
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

type (
	// Journal is [watcher.Journal].
	Journal = watcher.Journal
	// WatchHistoryReader is [watcher.WatchHistoryReader].
	WatchHistoryReader = watcher.WatchHistoryReader
	// Sampler is [rules.Sampler].
	Sampler = rules.Sampler
	// StreamingSampler is [rules.StreamingSampler].
	StreamingSampler = rules.StreamingSampler
	// QueryStream is [rules.QueryStream].
	QueryStream = rules.QueryStream
)

// These are the values of package watcher.
var (
	ErrJournalConflict  = watcher.ErrJournalConflict
	ErrNotActive        = watcher.ErrNotActive
	BudgetJournalLaneID = watcher.BudgetJournalLaneID
)
