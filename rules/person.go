package rules

import (
	"slices"
	"strings"
)

// PersonIdentifiers is one [person.NAME] of the daemon's file: how the person can prove who they are.
type PersonIdentifiers struct {
	NKeys                      []string `toml:"nkeys" json:"nkeys,omitempty" doc:"Public NKeys (U…) that sign for the person."`
	BasicAuthUser              string   `toml:"basic" json:"basic,omitempty" doc:"User name in web_config_file."`
	OIDCSubject                string   `toml:"oidc" json:"oidc,omitempty" doc:"The sub or email of their OpenID tokens, as claim in [http.oidc] says."`
	SlackUserID                string   `toml:"slack" json:"slack,omitempty" doc:"Slack user ID (U…)."`
	PagerDuty                  string   `toml:"pagerduty" json:"pagerduty,omitempty" doc:"PagerDuty user ID (P…)."`
	MayUseSignedLinks          bool     `toml:"link" json:"link,omitempty" doc:"Accept signed links, which are sent to this person alone."`
	IsNameTrustedFromLocalhost bool     `toml:"local" json:"local,omitempty" doc:"Trust the name on connections from this machine."`

	Logins []string `toml:"logins" json:"logins,omitempty" doc:"Other names under which they deploy or commit, such as their GitHub login. They prove nothing."`
	Emails []string `toml:"emails" json:"emails,omitempty" doc:"Addresses under which they deploy or commit. They prove nothing."`
}

// ContainsPerson ignores case, because tools write names differently.
func ContainsPerson(names []string, person string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, person) })
}

// IdentifyPeople replaces logins and addresses by the names under which people vote. An unknown name stays as it is.
func (p *Plan) IdentifyPeople(names []string) (people []string, hasUnknown bool) {
	for _, name := range names {
		var found []string
		for person, others := range p.NamesByPerson {
			if strings.EqualFold(person, name) || ContainsPerson(others, name) {
				found = append(found, person)
			}
		}
		if slices.Sort(found); found == nil {
			found, hasUnknown = []string{name}, hasUnknown || len(p.NamesByPerson) > 0 && !p.Bots.Contains(name)
		}
		people = append(people, slices.DeleteFunc(found, func(person string) bool { return slices.Contains(people, person) })...)
	}
	return people, hasUnknown
}

// ListBarredVoters returns the people who wrote or deployed the version.
func (p *Plan) ListBarredVoters(d Deployment) []string {
	people, _ := p.IdentifyPeople(d.AuthorsAndDeployer(p.Bots))
	return people
}

// WithoutPeople returns the groups without these people.
func WithoutPeople(groups map[string][]string, people []string) map[string][]string {
	rest := map[string][]string{}
	for group, members := range groups {
		rest[group] = slices.DeleteFunc(slices.Clone(members), func(member string) bool { return ContainsPerson(people, member) })
	}
	return rest
}
