package configs

import (
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

func authorityClauseDefaults() rules.AuthorityClause {
	return rules.AuthorityClause{WithdrawQuestionOnRecovery: true, SnoozeDurationAfterKeep: minutesToDuration(30)}
}

func (l *planLoader) loadAuthorities() {
	for _, t := range l.rootTable.TableArray("authority") {
		a := authorityClauseDefaults()
		t.Decode(&a)
		addErrorIfListEmpty(t, "severity", "environments", "strategies", "tier", "calendar", "rules", "deployers", "attribution")
		l.applyDefaultsAndCheckPowerKeys(t, &a)
		a.RuleNames = l.resolveRuleNames(a.RuleNames)
		l.checkNamedRulesExist(t, a.RuleNames)
		l.daemonConfig.checkCalendarsExist(t, "calendar", a.CalendarNames)
		l.warnIfAuthorityCannotMatch(t, a)
		l.resolvedPlan.Authorities = append(l.resolvedPlan.Authorities, a)
	}
}

// allowedAuthorityKeysByPower lists the keys that only make sense with some values of decide.
var allowedAuthorityKeysByPower = map[rules.Power][]string{
	rules.PowerAsk:  {"needs", "within", "escalate", "on_timeout", "withdraw", "snooze"},
	rules.PowerVeto: {"needs", "within", "withdraw", "snooze"},
}

// applyDefaultsAndCheckPowerKeys checks decide and the keys that depend on it, and fills in their defaults.
func (l *planLoader) applyDefaultsAndCheckPowerKeys(t strict.Table, a *rules.AuthorityClause) {
	if a.Power == rules.PowerNone {
		l.addMissingOrInvalidPowerError(t)
		return
	}
	for _, key := range allowedAuthorityKeysByPower[rules.PowerAsk] {
		if t.HasKey(key) && !slices.Contains(allowedAuthorityKeysByPower[a.Power], key) {
			hint := `remove it, or set decide = "ask"`
			if key == "on_timeout" && a.Power == rules.PowerVeto {
				hint = "remove it, because Bakewatch always rolls back if no one objects"
			}
			t.AddError(key, fmt.Sprintf("%s has no meaning with decide = %q", key, a.Power), hint)
		}
	}
	if a.Power > rules.PowerAsk {
		l.requireSigningForAutomaticRollback(t, a.Power)
	}
	if allowedAuthorityKeysByPower[a.Power] == nil {
		a.WithdrawQuestionOnRecovery, a.SnoozeDurationAfterKeep = false, 0
		return
	}
	errorsBefore := t.FileErrorCount()
	l.fillMissingQuestionKeys(t, a)
	l.applyDefaultsAndCheckVoteSettings(t, a)
	if l.daemonConfig != nil && t.FileErrorCount() == errorsBefore {
		l.daemonConfig.warnIfQuorumNeedsDeployer(t, *a)
	}
}

func (l *planLoader) addMissingOrInvalidPowerError(t strict.Table) {
	if t.HasKey("decide") {
		t.AddError("decide", "decide must be "+strict.QuoteAndJoinWords(rules.PowerNone.ValidValues()), `to only record breaches, set mode = "shadow"`)
		return
	}
	t.AddError("decide", "decide is required", "set it to "+strict.QuoteAndJoinWords(rules.PowerNone.ValidValues()))
}

// requireSigningForAutomaticRollback refuses automatic rollbacks if anyone on the network could announce deployments.
func (l *planLoader) requireSigningForAutomaticRollback(t strict.Table, decide rules.Power) {
	if l.daemonConfig == nil || !l.daemonConfig.acceptsUnsignedOnlyByDefault() {
		return
	}
	t.AddError("decide", fmt.Sprintf("decide = %q needs signed messages on an external NATS", decide),
		"set [trust] required = true in the config file, or required = false if you trust everyone who can publish there")
}

func (l *planLoader) applyDefaultsAndCheckVoteSettings(t strict.Table, a *rules.AuthorityClause) {
	reason := fmt.Sprintf("decide = %q", a.Power)
	if a.OnVoteTimeout == rules.RollBackOnVoteTimeout {
		reason = `on_timeout = "roll-back"`
	}
	if len(a.RequiredVotesByGroup) == 0 {
		t.AddError("needs", "needs is required with "+reason, "name who decides, such as needs = { oncall = 1 }")
	}
	if !t.HasKey("within") && a.VoteTimeout == 0 {
		t.AddError("within", "within is required with "+reason, `set how long people have, such as "15m"`)
	} else {
		addErrorIfDurationNotPositive(t, map[string]rules.Duration{"within": a.VoteTimeout})
	}
	addErrorIfDurationNotPositive(t, map[string]rules.Duration{"snooze": a.SnoozeDurationAfterKeep})
	if a.Power == rules.PowerVeto {
		l.daemonConfig.checkVetoGroups(t, a.RequiredVotesByGroup)
		return
	}
	l.daemonConfig.checkRequiredVotes(t, "needs", a.RequiredVotesByGroup)
	l.warnIfPolicyMakesQuorumUnreachable(t, a.RequiredVotesByGroup)
	l.applyDefaultsAndCheckEscalations(t, a)
}

// warnIfPolicyMakesQuorumUnreachable warns if the authority and a policy together need more
// people than the groups have.
func (l *planLoader) warnIfPolicyMakesQuorumUnreachable(t strict.Table, needs map[string]int) {
	if l.daemonConfig == nil || t.FileErrorCount() > 0 {
		return
	}
	for _, policy := range l.daemonConfig.policiesForPlan(l.resolvedPlan) {
		if len(policy.MinVotesPerQuestionByGroup) == 0 {
			continue
		}
		together := maps.Clone(needs)
		for group, n := range policy.MinVotesPerQuestionByGroup {
			setMapEntry(&together, group, max(n, needs[group]))
		}
		if !l.daemonConfig.canReachQuorum(together, treatEveryoneAsEligible) {
			t.AddWarning("needs", fmt.Sprintf("needs: together with policy %q, more different people are needed than the groups have, so Bakewatch will only notify", policy.Name),
				"lower the numbers, or add people to the groups")
		}
	}
}

func (l *planLoader) applyDefaultsAndCheckEscalations(t strict.Table, a *rules.AuthorityClause) {
	addErrorIfListEmpty(t, "escalate")
	votesByGroup, tables := maps.Clone(a.RequiredVotesByGroup), t.TableArray("escalate")
	for i := range a.Escalations {
		e, key := &a.Escalations[i], fmt.Sprintf("escalate.%d", i)
		if i < len(tables) && !tables[i].HasKey("needs") {
			e.RequiredVotes = 1
		}
		l.checkEscalationStep(t, key, *e, votesByGroup)
		setMapEntry(&votesByGroup, e.AddedGroup, e.RequiredVotes)
	}
}

// checkEscalationStep checks one step of an escalation. votesByGroup has the groups of the earlier steps.
func (l *planLoader) checkEscalationStep(t strict.Table, key string, e rules.EscalationStep, votesByGroup map[string]int) {
	if e.VoteTimeout <= 0 {
		t.AddError(key, "escalate: within is required", `set how long people have, such as "15m"`)
	}
	votesBefore, wasAsked := votesByGroup[e.AddedGroup]
	switch {
	case e.AddedGroup == "":
		t.AddError(key, "escalate: to is required", "name the group to ask next")
	case e.RequiredVotes < 1:
		t.AddError(key+".needs", fmt.Sprintf("escalate: needs must be 1 or more, not %d", e.RequiredVotes), "")
	case !l.daemonConfig.checkGroupExistsAndSize(t, key+".to", "escalate", e.AddedGroup, e.RequiredVotes):
	case wasAsked && votesBefore <= e.RequiredVotes:
		t.AddWarning(key+".to", fmt.Sprintf("escalate: %s was already asked", e.AddedGroup), "name another group, or lower needs")
	}
}

func (l *planLoader) checkNamedRulesExist(t strict.Table, names []string) {
	var known []string
	for _, spec := range l.resolvedPlan.Rules {
		known = append(known, phrase.Rule(&l.resolvedPlan, spec.Name))
	}
	for i, name := range names {
		_, isKnown := l.resolvedPlan.FindRule(name)
		if !isKnown && !l.fileHasRuleEvenIfInvalid(name) && !slices.Contains(l.optionalRules, name) {
			t.AddError(fmt.Sprintf("rules.%d", i), fmt.Sprintf("rules: there is no rule named %q", strict.ShortenText(name)), strict.DidYouMeanHint(name, known))
		}
	}
}

// fileHasRuleEvenIfInvalid reports whether the file has a rule with this name, even if that has errors.
func (l *planLoader) fileHasRuleEvenIfInvalid(name string) bool {
	return slices.ContainsFunc(l.rootTable.TableArray("rule"), func(t strict.Table) bool { return nameOfRuleTable(t) == name })
}

// checkPlanCanActAndReachPeople reports plans that would reach no one or couldn't do what they promise.
func (l *planLoader) checkPlanCanActAndReachPeople() {
	if l.daemonConfig != nil {
		l.daemonConfig.checkChannelsExist(l.rootTable.Subtable("notify"), l.resolvedPlan.NotificationChannels)
	}
	allowsRollback := slices.ContainsFunc(l.resolvedPlan.Authorities, func(a rules.AuthorityClause) bool { return a.Power >= rules.PowerAsk })
	hasNoChannel := hasNoNotificationChannels(l.resolvedPlan.NotificationChannels) && len(l.resolvedPlan.PagingChannelsByGroup) == 0
	switch {
	case hasNoChannel && !asksPeople(l.resolvedPlan):
		l.rootTable.AddError("notify", "the plan notifies no one", `add [notify] chat = ["log"], or another channel of the config file`)
	case hasNoChannel:
		l.rootTable.AddWarning("", "people are asked, but no channel notifies them, so only the command line shows the approval request", "add page = […] to [notify]")
	case l.needsButLacksConfirmingChannel():
		l.rootTable.AddWarning("", "a rollback without an answer needs a channel that confirms delivery, which the log and Teams don't, so countdowns never begin", "add another channel to [notify], or page to the [group.NAME]")
	}
	if allowsRollback && len(l.resolvedPlan.Rollbacks) == 0 && !l.rootTable.HasKey("rollback") {
		l.rootTable.AddWarning("", "an authority allows rollbacks, but there is no [[rollback]], so Bakewatch will only notify", "add a [[rollback]]")
	}
	if !l.resolvedPlan.JudgesOnlyPods() && !canSelectionTellVersionsApart(l.resolvedPlan.SeriesSelection) && !l.rootTable.Subtable("select").HasKey("version") && l.rootTable.FileErrorCount() == 0 {
		l.rootTable.AddWarning("select", "nothing tells versions apart, so rules judge the old and the new version together",
			"set the label with the version in [select] version, or use join or slots. If Bakewatch follows the workload in Kubernetes, set pods = \"pod\"")
	}
}

// needsButLacksConfirmingChannel reports whether silence should lead to a rollback, but no channel can
// confirm that a message was delivered.
func (l *planLoader) needsButLacksConfirmingChannel() bool {
	silent := slices.ContainsFunc(l.resolvedPlan.Authorities, func(a rules.AuthorityClause) bool {
		return a.Power == rules.PowerVeto || a.OnVoteTimeout == rules.RollBackOnVoteTimeout
	})
	if !silent || l.daemonConfig == nil {
		return false
	}
	channels := slices.Concat(l.resolvedPlan.NotificationChannels.PagingChannels, l.resolvedPlan.NotificationChannels.ChatChannels)
	for _, page := range l.resolvedPlan.PagingChannelsByGroup {
		channels = append(channels, page...)
	}
	return !slices.ContainsFunc(channels, func(channel string) bool { return l.daemonConfig.Channels[channel].confirmsDelivery() })
}

func hasNoNotificationChannels(n rules.NotificationChannels) bool {
	return len(n.PagingChannels)+len(n.ChatChannels)+len(n.StakeholderChannels) == 0
}
