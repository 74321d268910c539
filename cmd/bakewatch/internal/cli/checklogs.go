package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/protection"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/logsource"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

const logsCheckName = "logs"

// checkLogStores asks for one line of each lane, and shows none. It leaves a store alone after its first failure.
func checkLogStores(ctx context.Context, d *configs.DaemonConfig, plans []rules.Plan, now time.Time) (findings []livecheck.LocatedFinding) {
	hasFailed := map[*configs.LogSource]bool{}
	for _, plan := range plans {
		for _, lane := range protection.ListLanes(plan, d) {
			source := d.FindLogSource(plan, lane.Environment)
			if source == nil || source.Kind == configs.LogsOfPods || hasFailed[source] {
				continue
			}
			f, isFound := checkLogStore(ctx, source, lane, now)
			if !isFound {
				continue
			}
			hasFailed[source] = f.Level == livecheck.LevelUnknown
			located := livecheck.LocatedFinding{Problem: d.LocateKey(f.Key), Level: f.Level, CheckName: logsCheckName, Service: plan.Service}
			located.SectionName, located.Message, located.Hint = "logs."+source.Name, f.Message, f.Hint
			located.IsWarning = f.Level == livecheck.LevelWarning
			findings = append(findings, located)
		}
	}
	return findings
}

func checkLogStore(ctx context.Context, source *configs.LogSource, lane rules.LaneID, now time.Time) (f livecheck.Finding, isFound bool) {
	store, err := logsource.NewStore(source)
	if err != nil {
		return f, false // check says so without --live
	}
	section := "logs." + source.Name
	selector, hasLines, err := store.HasLines(ctx, logsource.Target{Lane: lane}, now)
	if err != nil {
		return livecheck.Finding{Level: livecheck.LevelUnknown, Key: section + ".url", Message: err.Error(), Hint: "check use, url and the login"}, true
	}
	return livecheck.Finding{
		Level: livecheck.LevelWarning, Key: section + ".selector",
		Message: fmt.Sprintf("%s has no line in the last %s", selector, source.Past), Hint: "compare its labels with the store's streams",
	}, !hasLines
}
