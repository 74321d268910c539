package configs

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// team is one [team.NAME].
type team struct {
	Channels   rules.NotificationChannels `toml:"notify" doc:"Its channels. Each audience that it doesn't set comes from [defaults] or [notify]. [] sets none."`
	People     []string                   `toml:"people" doc:"Who is asked. They form the group NAME. Default: [group.NAME], or else [group.oncall]."`
	Template   string                     `toml:"template" doc:"The [template.NAME] of its plans, unless one has extends. It replaces that of [workloads.NAME]."`
	Mode       rules.EnforcementMode      `toml:"mode" doc:"The mode of its plans, instead of the template's."`
	Folders    []string                   `toml:"folders" doc:"Only plan files in these folders may name it as their owner."`
	Namespaces []string                   `toml:"namespaces" doc:"Their workloads belong to it, and no other team's plan may roll them back. Globs such as \"pay-*\" work too."`
	Services   []string                   `toml:"services" doc:"Names that no other team may have as service or alias, or globs."`
	Executors  []string                   `toml:"executors" doc:"Executors that no other team may use, or globs."`

	name     string
	section  strict.Table
	planKeys strict.Table // what it adds to each of its plans
}

func (t *team) String() string { return "[team." + t.name + "]" }

func (t *team) isBound() bool { return len(t.Folders)+len(t.Namespaces) > 0 }

// hasFile takes a name like Plan.File.
func (t *team) hasFile(file string) bool {
	return slices.ContainsFunc(t.Folders, func(folder string) bool {
		below, err := filepath.Rel(folder, file)
		return err == nil && filepath.IsLocal(below)
	})
}

// hasNamespace gives a team that lists none the namespace of its own name, whose workloads have that owner anyway.
func (t *team) hasNamespace(namespace string) bool {
	if len(t.Namespaces) == 0 {
		return namespace == t.name
	}
	return isEmptyOrAnyGlobMatches(t.Namespaces, namespace)
}

// loadTeamSections comes before the groups are checked, because a team's people form one.
func (d *DaemonConfig) loadTeamSections(root strict.Table) {
	templates := slices.Sorted(maps.Keys(root.TablesByName("template")))
	for name, section := range root.TablesByName("team") {
		t := &team{name: name, section: section}
		section.Decode(t)
		if !rules.IsValidName(name) {
			section.AddError("", "the team's name is not valid", validNameHint)
		}
		if t.Template != "" && !slices.Contains(templates, t.Template) {
			section.AddError("template", fmt.Sprintf("there is no [template.%s]", strict.ShortenText(t.Template)), strict.DidYouMeanHint(t.Template, templates))
		}
		d.checkChannelsExist(section.Subtable("notify"), t.Channels)
		d.addGroupOfTeam(t)
		d.checkBindingsOfTeam(t)
		t.planKeys = section.WithoutKeys("people", "template", "folders", "namespaces", "services", "executors")
		setMapEntry(&d.teams, name, t)
	}
}

func (d *DaemonConfig) addGroupOfTeam(t *team) {
	if !t.section.HasKey("people") {
		return
	}
	if _, exists := d.VoterGroups[t.name]; exists {
		t.section.AddError("people", fmt.Sprintf("people: there is a [group.%s] too", t.name), "remove one of them: without people, the team asks that group")
		return
	}
	group := VoterGroup{People: t.People}
	d.checkGroupMembers(t.section, group)
	setMapEntry(&d.VoterGroups, t.name, group)
}

func (d *DaemonConfig) checkBindingsOfTeam(t *team) {
	addErrorIfListEmpty(t.section, "folders", "namespaces", "services", "executors")
	checkNameGlobs(t.section, "namespaces", t.Namespaces)
	checkNameGlobs(t.section, "services", t.Services)
	d.checkExecutorGlobs(t.section, t.Executors)
	for i, folder := range t.Folders {
		if folder == "" || isGlob(folder) {
			t.section.AddError(fmt.Sprint("folders.", i), fmt.Sprintf("folders: %q is not a folder", strict.ShortenText(folder)), `write it like "plans/payments"`)
		}
		t.Folders[i] = d.makePathRelativeToDaemonConfig(d.resolvePath(folder))
	}
}

// listTeams returns the names of those that match, sorted.
func (d *DaemonConfig) listTeams(matches func(*team) bool) (names []string) {
	for name, t := range d.teams {
		if matches(t) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// applyTeam puts what the owner's team sets between the plan and its template.
func (l *planLoader) applyTeam() {
	if l.daemonConfig == nil {
		return
	}
	l.team = l.daemonConfig.teams[l.rootTable.StringOrEmpty("owner")]
	if l.team == nil {
		return
	}
	keys := l.team.planKeys
	if l.team.Template != "" {
		keys = keys.WithDefaultAtKey("extends", l.team.Template, "template")
	}
	l.addLayer(l.team.String(), keys)
	l.rootTable = mergePlanWithTemplate(l.rootTable, keys)
}

// fillMissingAudiences keeps a team that sets its own chat from losing the pager.
func fillMissingAudiences(own, company rules.NotificationChannels) rules.NotificationChannels {
	if own.PagingChannels == nil {
		own.PagingChannels = company.PagingChannels
	}
	if own.ChatChannels == nil {
		own.ChatChannels = company.ChatChannels
	}
	if own.StakeholderChannels == nil {
		own.StakeholderChannels = company.StakeholderChannels
	}
	return own
}

// chooseOwnerOfWorkload lets the label choose only among the namespace's teams. The mistake is "" unless it names another.
func (d *DaemonConfig) chooseOwnerOfWorkload(b workloadBlock, w Workload) (owner string, mistake Problem) {
	label := w.Labels[b.OwnerLabel]
	bound := d.listTeams(func(t *team) bool { return t.hasNamespace(w.Namespace) })
	switch {
	case slices.Contains(bound, label):
		return label, mistake
	case d.teams[label] != nil:
		mistake.Message = fmt.Sprintf("the label %s names %s, which doesn't have the namespace %s", b.OwnerLabel, d.teams[label], w.Namespace)
		mistake.Hint = "change the label, or add the namespace to that team's namespaces"
		label = ""
	case len(bound) > 1:
		mistake.Message = fmt.Sprintf("the namespace %s has several teams, and the label %s names none of them", w.Namespace, b.OwnerLabel)
		mistake.Hint = "set it to " + strict.QuoteAndJoinWords(bound)
	}
	switch {
	case len(bound) == 1:
		return bound[0], mistake
	case label != "":
		return label, mistake
	case d.teams[w.Namespace] != nil:
		return "namespace:" + w.Namespace, mistake // or it would reach that team after all
	}
	return w.Namespace, mistake
}
