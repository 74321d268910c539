package configs

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// onCallSchedulePattern matches a provider and the ID of a schedule.
var onCallSchedulePattern = regexp.MustCompile(`^(pagerduty):[A-Za-z0-9]{1,32}$`)

// loadOnCallProviderSections reads every [schedule.PROVIDER].
func (d *DaemonConfig) loadOnCallProviderSections(root strict.Table, c ComponentCatalog) {
	d.OnCallProviderOptionsByName = map[string]rules.ComponentOptions{}
	names := namesOfKinds(c.OnCallProviderKinds)
	for name, t := range root.TablesByName("schedule") {
		i := slices.Index(names, name)
		if i < 0 {
			t.AddError("", "unknown provider", strict.DidYouMeanHint(name, names))
			continue
		}
		options := c.OnCallProviderKinds[i].NewDefaultOptions()
		t.Decode(options)
		t.AddJoinedErrors(options.Check())
		d.OnCallProviderOptionsByName[name] = options
	}
}

// checkOnCallSchedule checks a group's schedule.
func (d *DaemonConfig) checkOnCallSchedule(t strict.Table, schedule string) {
	parts := onCallSchedulePattern.FindStringSubmatch(schedule)
	if parts == nil {
		t.AddError("schedule", fmt.Sprintf("schedule: %q is not a schedule", strict.ShortenText(schedule)), `write it like "pagerduty:PABC123", with the ID of the schedule`)
		return
	}
	if _, known := d.OnCallProviderOptionsByName[parts[1]]; !known {
		t.AddError("schedule", fmt.Sprintf("schedule needs [schedule.%s]", parts[1]), fmt.Sprintf("add [schedule.%s] with token_file = …", parts[1]))
	}
}
