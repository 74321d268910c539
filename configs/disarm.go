package configs

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// RollbackDisarmFilePath returns the file that disarms this daemon while it exists, even if NATS is down.
// It is in the embedded server's folder or next to the daemon's file.
func (d *DaemonConfig) RollbackDisarmFilePath() string {
	if d.NATS.IsEmbedded() {
		return filepath.Join(d.NATS.StoreDir, "disarm")
	}
	return filepath.Join(filepath.Dir(d.FilePath), "disarm")
}

func (d *DaemonConfig) checkArmGroups(root strict.Table) {
	addErrorIfListEmpty(root, "arm_groups")
	for i, group := range d.ArmGroupNames {
		d.checkGroupExistsAndSize(root, fmt.Sprintf("arm_groups.%d", i), "arm_groups", group, 1)
	}
}

// ArmGroupsAsPlan returns a plan that has only the groups that may arm rollbacks, so that their
// on-call schedules can be read like those of any plan.
func (d *DaemonConfig) ArmGroupsAsPlan() (p rules.Plan) {
	for name, group := range d.VoterGroups {
		if len(d.ArmGroupNames) > 0 && !slices.Contains(d.ArmGroupNames, name) {
			continue
		}
		setMapEntry(&p.PeopleByGroup, name, d.groupMembersOrScheduleFallback(name))
		if group.OnCallSchedule != "" {
			setMapEntry(&p.OnCallScheduleByGroup, name, group.OnCallSchedule)
		}
	}
	return p
}
