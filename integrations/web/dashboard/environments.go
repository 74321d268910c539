package dashboard

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/internal/versionstate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/ready"
)

// maxRecentVersions are shown, and up to as many older ones that are still live somewhere.
const maxRecentVersions = 5

var statesByStanding = map[versionstate.State]state{
	versionstate.RolledBack: {"back", "Rolled back"}, versionstate.RollingBack: stateRollingBack, versionstate.RollbackNeeded: {"no", "Needed a rollback"},
	versionstate.Troubled: {"worse", "Degraded"}, versionstate.Unknown: {"lost", "Can’t tell"}, versionstate.FalseAlarm: {"kept", "False alarm"},
	versionstate.NotPassed: {"undecided", "No pass"}, versionstate.Baking: {"rolling", "Being watched"}, versionstate.Passed: {"passed", "Passed"},
	versionstate.Cleared: {"back", "Cleared"}, versionstate.Absent: {"quiet", "Not watched"},
}

// versionRow says where a version stands. It groups environments by state, so that ten of them fit on a phone.
type versionRow struct {
	Version string
	Groups  []environmentGroup
}

type environmentGroup struct {
	State        state
	Environments shortList[shownEnvironment]
}

type shownEnvironment struct {
	Name   string
	IsLive bool
}

// listVersionRows returns the newest version first, and nothing for a service with one environment.
func listVersionRows(lanes []*watcher.Lane) (rows []versionRow) {
	if len(lanes) < 2 {
		return nil
	}
	var watches []watcher.PastWatch
	isLive := map[string]bool{}
	for _, l := range lanes {
		isLive[l.Ledger.LastKnownLiveVersion()] = true
		watches = append(append(watches, l.Ledger.PastWatches...), watcher.PastWatch{Version: l.Ledger.LastKnownLiveVersion()})
		if w := l.OpenWatch; w != nil {
			watches = append(watches, watcher.PastWatch{WatchSeq: w.Seq, Version: w.Deployment.Version})
		}
	}
	slices.SortStableFunc(watches, func(a, b watcher.PastWatch) int { return cmp.Compare(b.WatchSeq, a.WatchSeq) })
	for _, w := range watches {
		version, _ := rules.SplitConfiguration(w.Version)
		hasRoom := len(rows) < maxRecentVersions || isLive[w.Version] && len(rows) < 2*maxRecentVersions
		if hasRoom && version != "" && !slices.ContainsFunc(rows, func(r versionRow) bool { return rules.IsSameVersion(r.Version, version) }) {
			rows = append(rows, newVersionRow(lanes, version))
		}
	}
	return rows
}

func newVersionRow(lanes []*watcher.Lane, version string) versionRow {
	row, byState := versionRow{Version: version}, map[versionstate.State][]shownEnvironment{}
	for _, l := range lanes {
		s := ready.FindVersionState(l, version)
		live := l.Ledger.LastKnownLiveVersion()
		byState[s] = append(byState[s], shownEnvironment{l.ID.Environment, versionname.IsSameCode(live, version)})
	}
	for _, s := range versionstate.WorstFirst {
		if byState[s] != nil {
			row.Groups = append(row.Groups, environmentGroup{statesByStanding[s], newShortList(byState[s], maxOtherLanesShown)})
		}
	}
	return row
}
