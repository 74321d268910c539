package livecheck

import (
	"maps"
	"reflect"
	"slices"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
)

// isPager reports whether the channel's options have a paging.PagerMark. An unknown channel has no options.
func isPager(channel configs.ChannelOrExecutorConfig) bool {
	options := reflect.Indirect(reflect.ValueOf(channel.Options))
	if options.Kind() != reflect.Struct {
		return false
	}
	for field := range options.Type().Fields() {
		if field.Type == reflect.TypeFor[paging.PagerMark]() {
			return true
		}
	}
	return false
}

// NoteRouting says where a plan's messages may not go where its author expects. It needs no server.
func NoteRouting(d *configs.DaemonConfig, p rules.Plan) (notes []Finding) {
	if pagers := listPagers(d); len(pagers) > 0 && !serving.IsInShadow(&p) && !reachesPager(d, p) {
		notes = append(notes, newFinding(LevelNote, "meaning", "notify", "its pages reach no pager, although there is %s", rules.JoinAnd(pagers)).
			withHint("add page = [%q] to its notify, or give its owner a [team.NAME]", pagers[0]))
	}
	teams, _ := d.Values()["team"].(map[string]any)
	if _, hasTeam := teams[p.Owner]; len(teams) > 0 && !hasTeam {
		notes = append(notes, newFinding(LevelNote, "meaning", "owner", "there is no [team.%s], so the plan takes nothing from a team", p.Owner))
	}
	return notes
}

// listPagers prefers the company's.
func listPagers(d *configs.DaemonConfig) []string {
	pagers := slices.Concat(d.PlanDefaults.NotificationChannels.PagingChannels, d.ChannelsForMessagesWithoutPlan.PagingChannels)
	pagers = slices.DeleteFunc(pagers, func(name string) bool { return name == configs.LogChannelName })
	if len(pagers) > 0 {
		return slices.Compact(pagers)
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.Channels)), func(name string) bool { return !isPager(d.Channels[name]) })
}

// reachesPager takes any channel for one that the plan lists under page, except for the log.
func reachesPager(d *configs.DaemonConfig, p rules.Plan) bool {
	namesPager := func(name string) bool { return isPager(d.Channels[name]) }
	isReal := func(name string) bool { return name != configs.LogChannelName }
	return slices.ContainsFunc(p.NotificationChannels.PagingChannels, isReal) || slices.ContainsFunc(p.NotificationChannels.ChatChannels, namesPager)
}
