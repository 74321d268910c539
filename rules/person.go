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
}

// ContainsPerson ignores case, because tools write names differently.
func ContainsPerson(names []string, person string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, person) })
}
