package messages

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// BuildMessageAboutLastEntry returns the message about the last of a watch's entries and its audiences. Without
// an audience there is no message. It also accepts a single entry that belongs to no watch.
func BuildMessageAboutLastEntry(entries []watcher.Entry) (actions.Message, []actions.Audience) {
	if len(entries) == 0 {
		return actions.Message{}, nil
	}
	last := entries[len(entries)-1]
	if last.ArmingChange != nil {
		return newArmingMessage(last)
	}
	if last.NoteTopic == watcher.NoteTopicStoreDamaged || last.NoteTopic == watcher.NoteTopicStoreRestored {
		return newStoreDamageMessage(last)
	}
	if last.NoteTopic == watcher.NoteTopicDefaultsChanged {
		return newUpgradeMessage(last)
	}
	if last.Control != nil {
		return newControlMessage(entries, last)
	}
	if last.Look != nil {
		return newLookMessage(last)
	}
	if last.Kind == watcher.EntryCandidatePrepared {
		return newCandidateMessage(last)
	}
	if last.Offer != nil {
		return newFollowUpMessage(last)
	}
	// The daemon doesn't read the periodic verdicts back, so no other caller's message may depend on them.
	earlier := slices.DeleteFunc(slices.Clone(entries[:len(entries)-1]), func(e watcher.Entry) bool { return e.Kind == watcher.EntryVerdicts })
	before := watcher.RebuildLane(last.Lane, earlier)
	before.DamageReason = "" // only damage of the last entry prevents its message
	after := before.WithEntryApplied(last)
	render, known := renderersByEntryKind[last.Kind]
	w := cmp.Or(after.OpenWatch, before.OpenWatch)
	if !known || after.SuspendedReason != "" || after.DamageReason != "" || w == nil && entryKindsNeedingWatch[last.Kind] {
		return actions.Message{}, nil
	}
	m := newMessageWithCommonFields(w, last)
	context := messageContext{before.OpenWatch, withoutEndedCalendars(w, last.At), before.Ledger, last}
	audiences := render(&m, context)
	addOwnSigns(&m, context)
	offerAcceptance(&m, context)
	addRelease(&m, context)
	addSameImage(&m, context)
	addOriginOfPlan(&m, context)
	if last.IsToldByLead || isBookkeeping(context) {
		return m, nil
	}
	audiences = followRoute(&m, audiences, last)
	summarizeQuestion(&m, context)
	m.Plot, m.Rank = plotOfBreachedRule(m, context), rankMessage(m, context)
	m.IncidentState, m.SupersededWatch = attentionStateAfterEntry(m.Level, context), findSupersededWatch(last)
	if last.NoteTopic == deployed.MarkedTooLate { // the watch's recovery says nothing about the data, so it must not resolve this
		m.Watch, m.ProblemID = "", fmt.Sprintf("%s-%d", last.NoteTopic, last.Seq)
	}
	return m, addOrRemoveStakeholders(audiences, m, context)
}

// entryKindsNeedingWatch are the kinds of entries that can't be rendered without their watch.
var entryKindsNeedingWatch = map[watcher.EntryKind]bool{
	watcher.EntryRulingChanged: true, watcher.EntryVoted: true, watcher.EntryRemindedOrEscalated: true, watcher.EntryRollbackDecided: true,
	watcher.EntryRollbackEnded: true, watcher.EntryRollbackVerification: true,
}

// messageContext is what a message is about: an entry, and the watch before and after it. For an entry
// that closes the watch, watchAfter is the watch as it was before.
type messageContext struct {
	watchBefore, watchAfter *watcher.Watch
	ledgerBefore            watcher.Ledger
	watcher.Entry
}

// AudienceForChannel returns the audience for which a channel gets the message, given the plan's [notify]. A
// channel that serves several audiences gets the message once.
func AudienceForChannel(channel string, n rules.NotificationChannels, audiences []actions.Audience) (actions.Audience, bool) {
	for _, serves := range []struct {
		audience actions.Audience
		channels []string
	}{{actions.AudiencePage, n.PagingChannels}, {actions.AudienceChat, n.ChatChannels}, {actions.AudienceStakeholders, n.StakeholderChannels}} {
		if slices.Contains(audiences, serves.audience) && slices.Contains(serves.channels, channel) {
			return serves.audience, true
		}
	}
	return "", false
}

// PlanFromEntries returns the plan in the watch's `opened` entry or in a note outside a watch, or nil.
func PlanFromEntries(entries []watcher.Entry) *rules.Plan {
	for _, e := range entries {
		if e.Plan != nil {
			return e.Plan
		}
	}
	return nil
}

// newMessageWithCommonFields fills in what every message has. The watch may be nil.
func newMessageWithCommonFields(w *watcher.Watch, e watcher.Entry) actions.Message {
	m := actions.Message{
		Topic: string(e.Kind), Level: actions.LevelInfo, At: e.At,
		Service: e.Lane.Service, Environment: e.Lane.Environment, Flag: e.Lane.FeatureFlag,
	}
	if e.Kind == watcher.EntryNoted {
		m.Topic = string(e.NoteTopic)
	}
	if w == nil {
		if e.Deployment != nil {
			m.Version = e.Deployment.Version
		}
		if e.Plan != nil && e.NotedEndedWatchSeq != 0 {
			m.Owner, m.Watch = e.Plan.Owner, fmt.Sprint(e.NotedEndedWatchSeq)
		}
		return m
	}
	m.Version, m.Owner, m.Watch = w.Deployment.Version, w.Plan.Owner, w.ID()
	if w.Ruling.FallbackExecutorName == "" { // that runs instead of a rollback
		m.Target = watcher.ProposedTarget(w)
	}
	m.Links = LinksOfDeployment(w.Deployment, *w.Plan)
	if len(w.Plan.Links) > 0 {
		addPlanLinks(&m, w.ToView(e.Lane), e.At)
	}
	m.WatchesAlerts = slices.ContainsFunc(w.Plan.Rules, func(s rules.RuleSpec) bool { return s.Kind == rules.KindAlerts })
	return m
}

// LinksOfDeployment returns the links of the event and the plan's runbook. An event can't use Bakewatch's own labels,
// because people follow those links in an emergency.
func LinksOfDeployment(d rules.Deployment, plan rules.Plan) map[string]string {
	links := map[string]string{}
	for name, link := range d.Links {
		if !actions.ResemblesOwnLinkLabel(name) {
			links[name] = link
		}
	}
	if rollback, ok := plan.RollbackForStrategy(d.Strategy); ok && rollback.RunbookURL != "" {
		links[actions.RunbookLinkLabel] = rollback.RunbookURL
	}
	return links
}

// A renderer fills in title, lines and level, and returns who gets the message.
type renderer func(m *actions.Message, e messageContext) []actions.Audience

var (
	allAudiences                = []actions.Audience{actions.AudiencePage, actions.AudienceChat, actions.AudienceStakeholders}
	pageAndChatAudiences        = []actions.Audience{actions.AudiencePage, actions.AudienceChat}
	chatAudienceOnly            = []actions.Audience{actions.AudienceChat}
	chatAndStakeholderAudiences = []actions.Audience{actions.AudienceChat, actions.AudienceStakeholders}
)

var renderersByEntryKind = map[watcher.EntryKind]renderer{
	watcher.EntryWatchOpened:               renderWatchOpened,
	watcher.EntryRulingChanged:             renderRuling,
	watcher.EntryVoted:                     renderVote,
	watcher.EntryRemindedOrEscalated:       renderReminderOrEscalation,
	watcher.EntryRollbackDecided:           renderRollbackDecision,
	watcher.EntryRollbackEnded:             renderRollbackEnd,
	watcher.EntryRollbackVerification:      renderRollbackVerification,
	watcher.EntryNoted:                     renderNote,
	watcher.EntryNotificationDeliveryEnded: renderFailedDelivery,
	watcher.EntryWatchClosed:               renderWatchClosed,
}

// formatTitleWithDeployment returns "checkout 2.4.0 (production)" followed by the text.
func formatTitleWithDeployment(m *actions.Message, format string, args ...any) string {
	return fmt.Sprintf("%s (%s)", strings.TrimSpace(m.Service+" "+m.Version), describePlace(m)) + fmt.Sprintf(format, args...)
}

// SplitFirstSentence returns the first sentence without its period, and the rest as a line, if there is any.
func SplitFirstSentence(text string) (headline string, rest []string) {
	headline = rules.FirstSentenceWithoutPeriod(text)
	if more := strings.TrimLeft(phrase.AfterFirstSentence(text), ". "); more != "" {
		rest = []string{more}
	}
	return headline, rest
}

func renderWatchOpened(m *actions.Message, e messageContext) []actions.Audience {
	d := e.Deployment
	m.Title = formatTitleWithDeployment(m, " is being watched for %s", e.Plan.BakeDuration)
	if s := e.watchAfter.Stage; s != nil {
		m.Title = formatTitleWithDeployment(m, " is being watched at stage %s for %s", s.Name, e.Plan.StageBakeDuration(s.Name))
	}
	before, by := "No earlier version was announced.", "The event doesn't say who deployed it."
	if d.PreviousVersion != "" {
		before = "It replaces " + d.PreviousVersion + "."
	} else if m.Flag != "" && m.Target != "" {
		before = "A rollback switches the flag off."
	}
	if d.DeployedBy != "" {
		by = "Deployed by " + d.DeployedBy + "."
	}
	m.Lines = []string{d.Repairs.AppendTo(joinSentences(before, by, deployed.DescribeContent(*d, e.watchAfter.Change)))}
	switch {
	case isRevertWithoutEvent(e.Entry):
		m.Level, m.Lines = actions.LevelWarning, []string{
			fmt.Sprintf("%s is gone, and %s serves again. Someone else has rolled it back, without an event.", d.PreviousVersion, d.Version),
			"Bakewatch checks that the service recovers, and won't undo this. If a rule is breached, you are notified.",
		}
	case e.watchAfter.IsUnannounced && e.watchAfter.WasRolledBackBefore:
		m.Level, m.Lines = actions.LevelWarning, []string{d.Version + " was rolled back here before, and serves again without an event. If it fails again, people decide."}
	case e.watchAfter.IsUnannounced:
		m.Level, m.Lines = actions.LevelWarning, []string{e.watchAfter.DescribeVersion(), before, "To announce it: " + watcher.AnnounceCommand(e.Lane, d.Version)}
	case e.Ledger != nil && e.Ledger.MayGoBackOnceMore(*d):
		m.Level = actions.LevelWarning
		m.Lines = append(m.Lines, d.Version+" was rolled back here before, and Helm brought it back. If it fails again, it can be rolled back once more. Fix the version in your values.")
	case e.watchAfter.WasRolledBackBefore:
		m.Level = actions.LevelWarning
		m.Lines = append(m.Lines, d.Version+" was rolled back here before. If it fails again, people decide.")
	case e.watchAfter.IsRollbackDeployment:
		m.Lines = append(m.Lines, "This is a rollback, so Bakewatch won't undo it. If a rule is breached, you are notified.")
	}
	warnOfFailedPart(m, e.Release)
	if e.Text != "" { // it closes a question, so those who were asked must know
		m.Level = actions.LevelWarning
		m.Lines = append(m.Lines, e.Text)
		return allAudiences
	}
	return chatAndStakeholderAudiences
}

func isRevertWithoutEvent(e watcher.Entry) bool {
	isReturn := e.IsRollbackDeployment && e.DiscoveredVersion == "" && e.ReopensWatchSeq == 0
	return isReturn && e.Ledger != nil && e.Ledger.History().Expected().IsSighting()
}

// rollbackCommandHint says how to get a rollback that Bakewatch doesn't start itself.
func rollbackCommandHint(m *actions.Message, r *authority.Ruling) string {
	arguments := m.Watch
	if request := r.PersonRollbackRequest; request != nil && request.IsForRelease {
		arguments += " --release"
	}
	return fmt.Sprintf("%s: bakewatch rollback %s --reason …", DescribeRollbackCommand(r), arguments)
}

// renderFailedDelivery tells the other channels.
func renderFailedDelivery(m *actions.Message, e messageContext) []actions.Audience {
	if e.NotificationDelivery.FailureReason == "" {
		return nil
	}
	m.Level, m.Title = actions.LevelWarning, formatTitleWithDeployment(m, ": Channel %q couldn't deliver a notification", e.NotificationDelivery.Channel)
	m.Lines = []string{e.NotificationDelivery.FailureReason}
	if e.NotificationDelivery.IsAboutCandidate {
		m.Lines = append(m.Lines, "It was about a version before its release. To see what waits for approval: bakewatch list --open")
		return chatAudienceOnly
	}
	m.PageLines = slices.Clone(m.Lines)
	if w := e.watchAfter; w != nil && w.IsBreached() {
		addBackground(m, w)
	}
	if m.Watch != "" {
		addPageLines(m, "To see what it missed: bakewatch show "+m.Watch)
	}
	return pageAndChatAudiences
}

// describePlace returns the environment and the feature flag, if there is one.
func describePlace(m *actions.Message) string {
	if m.Flag == "" {
		return m.Environment
	}
	return m.Environment + ", flag " + m.Flag
}
