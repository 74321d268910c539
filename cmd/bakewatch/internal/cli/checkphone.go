package cli

import (
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/rules"
)

// noteAnswersFromPhone returns one note for all plans whose questions no asked person can answer from a phone.
func noteAnswersFromPhone(d *configs.DaemonConfig, plans []rules.Plan) []livecheck.LocatedFinding {
	var services, groupsWithoutLogin []string
	hasLink := isReachableFromPhone(d.HTTP.ExternalURL)
	for _, plan := range plans {
		groups := listAskedGroups(plan)
		hasLogin, hasButtons := findWaysToVote(d, plan, groups)
		if len(groups) == 0 || hasButtons || hasLink && hasLogin {
			continue
		}
		services = append(services, plan.Service)
		if !hasLogin {
			groupsWithoutLogin = append(groupsWithoutLogin, groups...)
		}
	}
	if len(services) == 0 {
		return nil
	}
	var steps []string
	if !hasLink {
		steps = append(steps, "set external_url in [http] to an address that a phone reaches")
	}
	if len(groupsWithoutLogin) > 0 {
		steps = append(steps, "give the people of "+joinFewServices(groupsWithoutLogin)+
			" a login: basic in [person.NAME] with web_config_file in [http], or oidc with [http.oidc]")
	}
	about := configs.Problem{
		File: d.FilePath, Message: "questions about " + joinFewServices(services) + " can't be answered from a phone", Hint: strings.Join(steps, ", and "),
	}
	return []livecheck.LocatedFinding{{Problem: about, Level: livecheck.LevelNote, CheckName: "phone"}}
}

// isReachableFromPhone is false without an address, and for one like the chart's default, http://localhost:9595.
func isReachableFromPhone(address string) bool {
	parsed, err := url.Parse(address)
	if err != nil {
		return false
	}
	host := parsed.Hostname()
	return host != "" && host != "localhost" && !net.ParseIP(host).IsLoopback()
}

// listAskedGroups returns nothing for a plan that only notifies.
func listAskedGroups(plan rules.Plan) (groups []string) {
	if !slices.ContainsFunc(plan.Rules, func(r rules.RuleSpec) bool { return r.EnforcementMode == rules.ModeEnforce }) {
		return nil
	}
	for _, a := range plan.Authorities {
		groups = slices.AppendSeq(groups, maps.Keys(a.RequiredVotesByGroup))
		for _, step := range a.Escalations {
			groups = append(groups, step.AddedGroup)
		}
	}
	for _, policy := range plan.PowerLimitPolicies {
		groups = slices.AppendSeq(groups, maps.Keys(policy.MinVotesPerQuestionByGroup))
	}
	return groups
}

// findWaysToVote says whether anyone in the groups can vote on the dashboard, and with buttons in Slack.
func findWaysToVote(d *configs.DaemonConfig, plan rules.Plan, groups []string) (hasLogin, hasButtons bool) {
	for _, group := range groups {
		channels := slices.Concat(plan.NotificationChannels.PagingChannels, plan.NotificationChannels.ChatChannels, plan.PagingChannelsByGroup[group])
		reachesSlackApp := slices.ContainsFunc(channels, func(name string) bool { return hasSlackButtons(d.Channels[name]) })
		for name, person := range d.People {
			mayBeOnCall := plan.OnCallScheduleByGroup[group] != "" && person.PagerDuty != ""
			if !mayBeOnCall && !slices.Contains(plan.PeopleByGroup[group], name) {
				continue
			}
			hasPassword := person.BasicAuthUser != "" && d.HTTP.WebConfigFile != ""
			hasOpenID := person.OIDCSubject != "" && d.OIDCOptions != nil
			getsOwnLink := slices.ContainsFunc(channels, func(channel string) bool { return isPersonalChannel(d.Channels[channel], name) })
			hasLogin = hasLogin || hasPassword || hasOpenID || getsOwnLink
			hasButtons = hasButtons || reachesSlackApp && person.SlackUserID != ""
		}
	}
	return hasLogin, hasButtons
}

func hasSlackButtons(channel configs.ChannelOrExecutorConfig) bool {
	o, isSlack := channel.Options.(*slack.Options)
	return isSlack && o.AppTokenFile+o.AppTokenEnv+o.SigningSecretFile+o.SigningSecretEnv != ""
}

func isPersonalChannel(channel configs.ChannelOrExecutorConfig, person string) bool {
	o, hasOptions := channel.CommonChannelOptions.(*actions.CommonChannelOptions)
	return hasOptions && o.RecipientName == person
}
