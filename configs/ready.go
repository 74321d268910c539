package configs

import (
	"cmp"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/BurntSushi/toml"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// ReadyKeys are the keys that [ready] of a plan and [policy.ready] have in common.
type ReadyKeys struct {
	BlockingNames         []readyConditionName `toml:"block" doc:"Conditions, or groups of them, that make the answer no unless they are met. Without this, only freeze and quarantine do."`
	RequiredTests         []rules.TestKind     `toml:"evidence" doc:"Kinds of tests that must have passed: functional, performance, security or user-experience."`
	RequiredVotesByGroup  map[string]int       `toml:"approvals" doc:"How many people of each group must approve, once the tests have passed."`
	WindowCalendars       []string             `toml:"window" doc:"Calendars, of which one must be on at the release."`
	WorkingHoursCalendars []string             `toml:"working_hours" doc:"Calendars, of which one must be on when the bake ends."`
	StakeholderNotices    []stakeholderNotice  `toml:"tell_stakeholders" doc:"\"before\" the release, at the \"release\", or both. They are always notified of a rollback and of the recovery."`
	Elsewhere             []string             `toml:"elsewhere" doc:"Environments whose rollback of the version blocks, if block has elsewhere. Others only warn. Default: all."`
	Waves                 [][]string           `toml:"waves" doc:"Lists of environments, in the order of a release. A version must have passed in all earlier waves. Environments that aren't listed come last."`
	SoakDuration          rules.Duration       `toml:"soak" doc:"How long a version must stay live in each earlier wave after it has passed there."`
}

// readyTOMLSection has the keys of [ready] in a plan.
type readyTOMLSection struct {
	ReadyKeys
	WarningNames         []readyConditionName `toml:"warn" doc:"Conditions or groups that only warn. A condition's name wins over its group's. Freeze and quarantine must be named."`
	OverrideVotesByGroup map[string]int       `toml:"override" doc:"How many people of each group can turn a no into a yes. Default: no one can."`
	PagesApprovers       bool                 `toml:"page_approvers" doc:"Page the groups that must approve, as for a rollback. Default: chat and mail only."`
	Phases               []rules.ReleasePhase `toml:"phase" doc:"Instead of evidence and approvals: gates that a version passes in order."`
}

// maxReleasePhases bounds what the journal keeps about one version.
const maxReleasePhases = 10

type stakeholderNotice string

const (
	noticeBeforeRelease stakeholderNotice = "before"
	noticeAtRelease     stakeholderNotice = "release"
)

func (stakeholderNotice) ValidValues() []string {
	return []string{string(noticeBeforeRelease), string(noticeAtRelease)}
}

// readyConditionName names a condition or a group of them.
type readyConditionName string

// currentGroupNames are by the former ones, which still work.
var currentGroupNames = map[string]string{"way-back": "rollback", "eyes": "observability"}

func namesGroup(names []readyConditionName, group string) bool {
	current := cmp.Or(currentGroupNames[group], group)
	return slices.Contains(names, readyConditionName(group)) || slices.Contains(names, readyConditionName(current))
}

func (readyConditionName) ValidValues() (names []string) {
	for _, group := range rules.ReadyConditionGroups {
		names = append(names, cmp.Or(currentGroupNames[group.Name], group.Name))
		for _, c := range group.Conditions {
			names = append(names, string(c))
		}
	}
	names = slices.Compact(names) // a group of one has its condition's name
	return append(names, slices.Sorted(maps.Keys(currentGroupNames))...)
}

//go:embed processes.toml
var processesTOML string

var readyDefaultsByProcess = sync.OnceValue(func() (sections map[processName]readyTOMLSection) {
	_, _ = toml.Decode(processesTOML, &sections) // the file is part of the program, and tests cover it
	return sections
})

// processName is a table of processes.toml.
type processName string

func (processName) ValidValues() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(readyDefaultsByProcess())) {
		names = append(names, string(name))
	}
	return names
}

// choosesToBlock says what the section makes of a condition, if it mentions it. A group can't waive a default.
func (s readyTOMLSection) choosesToBlock(group string, c rules.ReadyCondition) (blocks, isMentioned bool) {
	switch {
	case slices.Contains(s.WarningNames, readyConditionName(c)):
		return false, true
	case slices.Contains(s.BlockingNames, readyConditionName(c)), namesGroup(s.BlockingNames, group):
		return true, true
	}
	return false, namesGroup(s.WarningNames, group) && !slices.Contains(rules.DefaultBlockingConditions, c)
}

// toSpec takes block and warn from the first of the section and its defaults that mentions a condition.
func (s readyTOMLSection) toSpec(defaults readyTOMLSection) (spec rules.ReadySpec, mentioned []rules.ReadyCondition) {
	spec = rules.ReadySpec{
		Phases: s.Phases, WindowCalendars: s.WindowCalendars, WorkingHoursCalendars: s.WorkingHoursCalendars, OverrideVotesByGroup: s.OverrideVotesByGroup, PagesApprovers: s.PagesApprovers,
		Elsewhere: s.Elsewhere, Waves: s.Waves, SoakDuration: s.SoakDuration,
		TellsStakeholdersBefore: slices.Contains(s.StakeholderNotices, noticeBeforeRelease), TellsStakeholdersAtRelease: slices.Contains(s.StakeholderNotices, noticeAtRelease),
	}
	if len(s.Phases) == 0 && len(s.RequiredTests)+len(s.RequiredVotesByGroup) > 0 {
		spec.Phases = []rules.ReleasePhase{{Name: rules.DefaultPhaseName, RequiredTests: s.RequiredTests, RequiredVotesByGroup: s.RequiredVotesByGroup}}
	}
	for _, group := range rules.ReadyConditionGroups {
		for _, c := range group.Conditions {
			blocks, isMentioned := s.choosesToBlock(group.Name, c)
			if !isMentioned {
				blocks, isMentioned = defaults.choosesToBlock(group.Name, c)
			}
			if isMentioned {
				mentioned = append(mentioned, c)
			}
			if blocks {
				spec.BlockingConditions = append(spec.BlockingConditions, c)
			} else if isMentioned && slices.Contains(rules.DefaultBlockingConditions, c) {
				spec.WaivedConditions = append(spec.WaivedConditions, c)
			}
		}
	}
	return spec, mentioned
}

// conditionsConfiguredBy returns the conditions that have nothing to check unless a spec gives them something.
func conditionsConfiguredBy(s rules.ReadySpec) (conditions []rules.ReadyCondition) {
	for c, isConfigured := range map[rules.ReadyCondition]bool{
		rules.ConditionEvidence:      slices.ContainsFunc(s.Phases, func(p rules.ReleasePhase) bool { return len(p.RequiredTests) > 0 }),
		rules.ConditionApprovals:     slices.ContainsFunc(s.Phases, func(p rules.ReleasePhase) bool { return len(p.RequiredVotesByGroup) > 0 }),
		rules.ConditionReleaseWindow: len(s.WindowCalendars) > 0,
		rules.ConditionWorkingHours:  len(s.WorkingHoursCalendars) > 0,
		rules.ConditionElsewhere:     len(s.Elsewhere) > 0,
		rules.ConditionWaves:         len(s.Waves) > 0,
	} {
		if isConfigured {
			conditions = append(conditions, c)
		}
	}
	return slices.Sorted(slices.Values(conditions))
}

// checkReadySection checks what doesn't depend on the rest of a plan. If d is nil, it doesn't check groups and calendars.
func (d *DaemonConfig) checkReadySection(t strict.Table, s readyTOMLSection) {
	for i, name := range s.WarningNames {
		if slices.Contains(s.BlockingNames, name) {
			t.AddError(fmt.Sprintf("warn.%d", i), fmt.Sprintf("warn: %q is also in block", name), "remove it from one of them")
		}
	}
	d.checkRequiredVotes(t, "approvals", s.RequiredVotesByGroup)
	d.checkRequiredVotes(t, "override", s.OverrideVotesByGroup)
	d.checkCalendarsExist(t, "window", s.WindowCalendars)
	d.checkCalendarsExist(t, "working_hours", s.WorkingHoursCalendars)
	d.checkWaves(t, s.ReadyKeys)
	if len(s.Phases) == 0 {
		return
	}
	rejectKeys(t, []string{"evidence", "approvals"}, "is not allowed beside [[ready.phase]]", "move it into a phase")
	if len(s.Phases) > maxReleasePhases {
		t.AddError("phase", fmt.Sprintf("there are %d phases, but at most %d are allowed", len(s.Phases), maxReleasePhases), "join some of them")
	}
	if tables := t.TableArray("phase"); len(tables) == len(s.Phases) { // otherwise, decoding has reported why
		for i, phase := range s.Phases {
			d.checkReleasePhase(tables[i], phase, s.Phases[:i])
		}
	}
}

func (d *DaemonConfig) checkReleasePhase(t strict.Table, phase rules.ReleasePhase, earlier []rules.ReleasePhase) {
	switch {
	case !t.HasKey("name"):
		t.AddError("name", "name is required", `add name = "test"`)
	case !rules.IsValidName(phase.Name):
		t.AddError("name", fmt.Sprintf("name: %q is not a valid name", strict.ShortenText(phase.Name)), validNameHint)
	case slices.ContainsFunc(earlier, func(p rules.ReleasePhase) bool { return p.Name == phase.Name }):
		t.AddError("name", fmt.Sprintf("name: another phase is also named %q", phase.Name), "set different names")
	}
	if len(phase.RequiredTests)+len(phase.RequiredVotesByGroup) == 0 && t.FileErrorCount() == 0 {
		t.AddError("", "the phase asks for nothing", "add evidence or approvals")
	}
	d.checkRequiredVotes(t, "approvals", phase.RequiredVotesByGroup)
}
