package cause

import (
	"context"

	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

// CheckOtherServices does nothing, because Attribute includes it.
func (*Finder) CheckOtherServices(context.Context, rounds.Round) []rounds.Wait { return nil }
