package messages

import (
	"cmp"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

var levelAndAudiencesByNoteTopic = map[watcher.NoteTopic]struct {
	level     actions.MessageLevel
	audiences []actions.Audience
}{
	watcher.NoteTopicNoPlan:                   {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicStoreDamaged:             {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicStoreRestored:            {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicOutdatedEvent:            {actions.LevelInfo, chatAudienceOnly},
	watcher.NoteTopicNewerDeploymentWaits:     {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicNewerDeploymentCancelled: {actions.LevelInfo, chatAudienceOnly},
	watcher.NoteTopicRollbackJobUnclear:       {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicDeployedUnready:          {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicRolledBackElsewhere:      {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicElsewhereLifted:          {actions.LevelInfo, chatAudienceOnly},
	watcher.NoteTopicDeploymentFailed:         {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicRollbackFloorLifted:      {actions.LevelInfo, chatAudienceOnly},
	watcher.NoteTopicMetricsLost:              {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicMetricsBack:              {actions.LevelGood, chatAudienceOnly},
	watcher.NoteTopicRolloutSlow:              {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicTrafficOnOtherVersions:   {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicTrafficStopped:           {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicTrafficArrived:           {actions.LevelGood, chatAudienceOnly},
	watcher.NoteTopicGraveHarm:                {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicGraveHarmOver:            {actions.LevelGood, chatAudienceOnly},
	watcher.NoteTopicTrafficHarm:              {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicTroubleOver:              {actions.LevelGood, chatAudienceOnly},
	watcher.NoteTopicColdStart:                {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicTask:                     {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicCannotJudge:              {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicTargetFound:              {actions.LevelInfo, chatAudienceOnly},
	watcher.NoteTopicVersionMatched:           {actions.LevelInfo, chatAudienceOnly},
	watcher.NoteTopicVersionDiscovered:        {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicClockStepped:             {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicLiveVersionDiffers:       {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicLiveVersionMatches:       {actions.LevelGood, chatAudienceOnly},
	watcher.NoteTopicRollbackUndone:           {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicRollbackInterrupted:      {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicRollbackStalled:          {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicRollbackStuck:            {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicRollbackLate:             {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicReleaseEnded:             {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicReleaseRest:              {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicRestUnknown:              {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicBakeExtended:             {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicStagePassed:              {actions.LevelGood, chatAudienceOnly},
	watcher.NoteTopicStageHeld:                {actions.LevelWarning, chatAudienceOnly},
	watcher.NoteTopicVersionKeptByVotes:       {actions.LevelInfo, chatAudienceOnly},
	watcher.NoteTopicQuestionUnanswered:       {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicQuestionUndelivered:      {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicLaneSuspendedAfterPanics: {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicBreachOverDuringQuestion: {actions.LevelGood, pageAndChatAudiences},
	watcher.NoteTopicAutoRollbackRescheduled:  {actions.LevelUrgent, pageAndChatAudiences},
	watcher.NoteTopicFalseAlarm:               {actions.LevelInfo, chatAudienceOnly},
	watcher.NoteTopicAccepted:                 {actions.LevelInfo, chatAudienceOnly},
	watcher.NoteTopicAcceptVote:               {actions.LevelInfo, chatAudienceOnly},
	watcher.NoteTopicUnaccepted:               {actions.LevelInfo, chatAudienceOnly},
	watcher.NoteTopicAcceptIgnored:            {actions.LevelWarning, chatAudienceOnly},
}

func renderNote(m *actions.Message, e messageContext) []actions.Audience {
	if e.Proposal != nil {
		return renderProposalNote(m, e)
	}
	if e.NoteTopic == watcher.NoteTopicReleaseEnded {
		return renderReleaseEnd(m, e)
	}
	if len(e.OwnSigns) > 0 && e.watchAfter != nil {
		return renderOwnSigns(m, e)
	}
	to, known := levelAndAudiencesByNoteTopic[e.NoteTopic]
	if !known || e.Text == "" {
		return nil
	}
	headline, rest := SplitFirstSentence(e.Text)
	m.Version = cmp.Or(e.DiscoveredVersion, m.Version)
	subject := *m
	if strings.Contains(headline, m.Version) {
		subject.Version = ""
	}
	m.Level, m.Title, m.Lines = to.level, formatTitleWithDeployment(&subject, ": %s", headline), rest
	if e.NoteTopic == watcher.NoteTopicQuestionUnanswered || e.NoteTopic == watcher.NoteTopicQuestionUndelivered {
		w := e.watchAfter
		symptom := rules.FirstSentenceWithoutPeriod(findLatestReason(*w.Ruling, w.JournaledEvaluationsToShow()))
		m.Title, m.Lines = formatTitleWithDeployment(m, ": %s. %s", symptom, headline), append(rest, rollbackCommandHint(m, w.Ruling))
	}
	if e.NoteTopic == watcher.NoteTopicAutoRollbackRescheduled {
		m.Lines = append(m.Lines, "To see what is asked and what you can do: bakewatch show "+m.Watch)
	}
	if e.NoteTopic == watcher.NoteTopicTrafficOnOtherVersions || e.NoteTopic == watcher.NoteTopicTrafficStopped {
		m.Lines = append(m.Lines, "Bakewatch keeps watching, and can't judge a version without requests. Check the rollout, and that Prometheus scrapes it. Details: bakewatch show "+m.Watch)
	}
	if e.NoteTopic == watcher.NoteTopicGraveHarm && e.watchAfter != nil {
		m.Lines = nil
		addGraveHarm(m, e, rest)
	}
	if e.NoteTopic == watcher.NoteTopicRollbackStuck || e.NoteTopic == watcher.NoteTopicRestUnknown { // a tool's words can be long
		addEssentialLines(m, rest...)
	}
	if e.NoteTopic == watcher.NoteTopicCannotJudge {
		m.Lines = append(m.Lines, "Bakewatch keeps watching. To check the plan against the metrics: bakewatch check --live")
	}
	addLiveVersionCommand(m, e.Entry)
	if e.NoteTopic == watcher.NoteTopicMetricsLost && e.PagedByWatchSeq == 0 {
		m.Lines = append(m.Lines, "Other watches may have this problem too. To see them: bakewatch list")
	}
	return to.audiences
}
