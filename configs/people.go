package configs

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

func (d *DaemonConfig) checkGroupsAndPeople(root strict.Table) {
	groups := root.TablesByName("group")
	for name, t := range groups {
		d.checkVoterGroup(t, name)
	}
	persons := root.TablesByName("person")
	for name, t := range persons {
		d.checkPerson(t, name)
	}
	d.collectNamesOfPeople(persons)
	d.checkBots(root)
	d.checkArmGroups(root)
	d.checkOIDCLogins(persons)
	d.checkDuplicateIdentifiers(persons)
}

func (d *DaemonConfig) checkVoterGroup(t strict.Table, name string) {
	g := d.VoterGroups[name]
	d.checkGroupMembers(t, g)
	addErrorIfListEmpty(t, "page")
	d.checkChannelsExist(t, rules.NotificationChannels{PagingChannels: g.PagingChannels})
	if !t.HasKey("schedule") {
		if t.HasKey("fallback") {
			t.AddError("fallback", "fallback is only for groups with a schedule", "remove it, or add schedule")
		}
		return
	}
	d.checkOnCallSchedule(t, g.OnCallSchedule)
	switch other, known := d.VoterGroups[g.GroupIfNoneOnCall]; {
	case !t.HasKey("fallback"):
		t.AddError("schedule", "a schedule needs a fallback", "set fallback to the group to ask if no one is known to be on call")
	case !known:
		t.AddError("fallback", fmt.Sprintf("fallback: there is no [group.%s]", strict.ShortenText(g.GroupIfNoneOnCall)), strict.DidYouMeanHint(g.GroupIfNoneOnCall, slices.Sorted(maps.Keys(d.VoterGroups))))
	case other.OnCallSchedule != "" || g.GroupIfNoneOnCall == name:
		t.AddError("fallback", fmt.Sprintf("fallback: [group.%s] also has a schedule", g.GroupIfNoneOnCall), "name a group with people")
	}
}

func (d *DaemonConfig) checkGroupMembers(t strict.Table, g VoterGroup) {
	switch scheduled := t.HasKey("schedule"); {
	case scheduled && t.HasKey("people"):
		t.AddError("people", "only one of people and schedule is allowed", "move the people to another group, and set fallback to it")
	case !scheduled && len(g.People) == 0:
		t.AddError("people", "people is required", `add people = ["ana", "ben"]`)
	}
	for i, person := range g.People {
		key, same := fmt.Sprintf("people.%d", i), func(other string) bool { return strings.EqualFold(other, person) }
		switch _, known := d.People[person]; {
		case strings.TrimSpace(person) == "" || slices.ContainsFunc(g.People[:i], same):
			t.AddError(key, fmt.Sprintf("people: %q is empty or listed twice", strict.ShortenText(person)), "list each person once")
		case !known && d.SignatureRequirements.RequiresSignatures():
			t.AddError(key, fmt.Sprintf("people: %q can't vote without [person.%[1]s], because votes must be signed", strict.ShortenText(person)),
				"add it with a way to identify them, such as nkeys")
		}
	}
}

func (d *DaemonConfig) checkPerson(t strict.Table, name string) {
	p := d.People[name]
	hasOtherNames, isVoter := len(p.Logins)+len(p.Emails) > 0, d.isPersonInGroupOrMayBeOnCall(name, p)
	if len(identifiersOfPerson(name, p)) == 0 && (!hasOtherNames || isVoter && d.SignatureRequirements.RequiresSignatures()) {
		t.AddError("", "there is no way to identify this person", "set nkeys, basic, oidc, slack, pagerduty, link or local")
	}
	for i, key := range p.NKeys {
		checkPublicNKey(t, fmt.Sprintf("nkeys.%d", i), key)
	}
	for key, id := range map[string]string{"slack": p.SlackUserID, "pagerduty": p.PagerDuty} {
		if t.HasKey(key) && !slackOrPagerDutyUserIDPattern.MatchString(id) {
			t.AddError(key, fmt.Sprintf("%s: %q is not a user ID", key, strict.ShortenText(id)), "use the ID instead of the name, such as U024BE7LH")
		}
	}
	if p.BasicAuthUser != "" && d.HTTP.WebConfigFile == "" {
		t.AddWarning("basic", "basic has no effect without web_config_file in [http]", "add that, or remove basic")
	}
	if !isVoter && !hasOtherNames {
		t.AddWarning("", "this person is in no group, so they are never asked", "add them to people in a [group.NAME], or remove them")
	}
}

// slackOrPagerDutyUserIDPattern matches user IDs of Slack and PagerDuty, but not user names.
var slackOrPagerDutyUserIDPattern = regexp.MustCompile(`^[A-Z0-9]{5,}$`)

// isPersonInGroupOrMayBeOnCall reports whether the person is in a group or can be on call.
func (d *DaemonConfig) isPersonInGroupOrMayBeOnCall(name string, p rules.PersonIdentifiers) bool {
	for _, g := range d.VoterGroups {
		if slices.Contains(g.People, name) || g.OnCallSchedule != "" && p.PagerDuty != "" {
			return true
		}
	}
	return false
}

// personIdentifier is one way to identify a person.
type personIdentifier struct{ tomlKey, proofMethod, value string }

func identifiersOfPerson(name string, p rules.PersonIdentifiers) []personIdentifier {
	var all []personIdentifier
	for i, key := range p.NKeys {
		all = append(all, personIdentifier{fmt.Sprintf("nkeys.%d", i), "nkeys", key})
	}
	for _, one := range []personIdentifier{
		{"basic", "basic", p.BasicAuthUser}, {"oidc", "oidc", p.OIDCSubject}, {"slack", "slack", p.SlackUserID}, {"pagerduty", "pagerduty", p.PagerDuty},
	} {
		if one.value != "" {
			all = append(all, one)
		}
	}
	if p.MayUseSignedLinks {
		all = append(all, personIdentifier{"link", "link", name})
	}
	if p.IsNameTrustedFromLocalhost {
		all = append(all, personIdentifier{"local", "local", name})
	}
	return all
}

// checkDuplicateIdentifiers reports identities that belong to several people.
func (d *DaemonConfig) checkDuplicateIdentifiers(persons map[string]strict.Table) {
	owners := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(persons)) {
		for _, p := range identifiersOfPerson(name, d.People[name]) {
			identity := p.proofMethod + " " + p.value
			if owner, taken := owners[identity]; taken {
				persons[name].AddError(p.tomlKey, fmt.Sprintf("%s: this already identifies %s", p.proofMethod, owner), "use it for one of them")
			}
			owners[identity] = name
		}
	}
}

// collectNamesOfPeople finds none without a [person.NAME]. Then the names of voters are only claims too.
func (d *DaemonConfig) collectNamesOfPeople(persons map[string]strict.Table) {
	if len(d.People) == 0 {
		return
	}
	for _, g := range d.VoterGroups {
		for _, name := range g.People {
			setMapEntry(&d.namesByPerson, name, nil)
		}
	}
	for name, p := range d.People {
		names := slices.Concat(p.Logins, p.Emails, []string{p.OIDCSubject, p.BasicAuthUser, p.SlackUserID, p.PagerDuty})
		setMapEntry(&d.namesByPerson, name, slices.DeleteFunc(names, func(other string) bool { return other == "" }))
	}
	owners := map[string][]string{}
	for name, others := range d.namesByPerson {
		for _, other := range append(slices.Clip(others), name) {
			owners[strings.ToLower(other)] = append(owners[strings.ToLower(other)], name)
		}
	}
	for name, t := range persons {
		for key, others := range map[string][]string{"logins": d.People[name].Logins, "emails": d.People[name].Emails} {
			for i, other := range others {
				if other == "" || rules.BotNames(d.Bots).Contains(other) || slices.ContainsFunc(owners[strings.ToLower(other)], func(owner string) bool { return owner != name }) {
					t.AddError(fmt.Sprintf("%s.%d", key, i), fmt.Sprintf("%s: %q is empty, a bot or another person", key, strict.ShortenText(other)), "give each name to one person")
				}
			}
		}
	}
}
