package plantest

import (
	"regexp"
	"strings"

	"github.com/bakewatch/bakewatch/internal/phrase"
)

// lastWords is for sentences that were reworded twice. It gives their middle form, which formerWords knows.
var lastWords = strings.NewReplacer("was fine until it was replaced", "was fine while both versions served")

// formerWords turns the body of a message into that of released versions, whose plan tests may quote it.
var formerWords = strings.NewReplacer(
	"It stays live unless more goes wrong", "Bakewatch keeps watching, and may roll back once this deployment is clearly the cause",
	"It may still be a cold start, so the rollback waits for the end of the warm-up.", "No other version has enough traffic to compare with now, so more evidence is needed.",
	"If the change is intended", "If the change is meant",
	"The change is intended", "The change is meant",
	"successful responses", "good answers",
	"Only the old instances are affected", "Only the old instances suffer",
	"unless users are affected", "unless users suffer",
	"It was degraded for a while", "It had trouble that has ended",
	"is degraded itself", "is in trouble itself",
	"was degraded", "was in trouble",
	"Its level over the last day was", "The service has seen better days, with",
	"The announced time is off, but a later rollback is possible.", "It still may later.",
	"This deployment may be the cause.", "The cause is unclear.",
	"was fine while both versions served", "is fine in the same minutes",
	"No other version has enough traffic to compare with now", "No other version can be compared with it now",
	"To roll it back too", "To take it back too",
	"rule that sees its throughput", "rule that sees its work",
	"First check what these", "Nothing is rolled back automatically. First check what these",
	" (mean latency)", "",
	"Over several minutes, the mean is", "Requests take",
	"This version has had it from its start.", "It began with the deployment.",
	"To roll the rest of", "To take the rest of",
	"No action is taken:", "Only recording it:",
	"If that is intended", "If that is meant",
	"because the config file doesn't name", "because the daemon's file doesn't name",
	"Raise settle in the config file", "Raise settle in the daemon's file",
	"To roll one back", "To take one back",
	"Bakewatch changes nothing more, and tells", "Bakewatch does nothing more. It tells",
	"bakewatch false-alarm", "bakewatch wrong",
	`"throughput"`, `"work"`,
	"This rollback needs approval even if the budget resets.", "That was so when people were asked. They decide even if it has room again.",
	"Rolling back the rest of the release needs approval.", "The rest of the release only goes back if people agree.",
	"The approval request for ", "The question about ",
	" would be rolled back too. ", " would go back too. ",
	" are rolled back too. If more has changed", " go back too. If more has changed",
	"The regression is limited to some values of", "The trouble is limited to some values of",
	"The release before it had this regression too.", "The release before it had this trouble too.",
	"The previous version had a part of this regression, and the rest may be a cold start.", "The version before had a part of this trouble, and the rest may be a start.",
	"The service was degraded before the deployment too, but that cause seems to be over.", "There was trouble before the deployment too, but its cause seems to be over.",
	"The previous version had this regression, and", "The version before had this trouble, and",
	"hasn't replaced are still degraded.", "hasn't replaced have the trouble.",
	"That part doesn't count against this version.", "This version is not blamed for that part.",
	", so a rollback needs approval", ", so it can only lead to a question",
	"A caller's regression alone rolls nothing back.", "A caller's trouble alone rolls nothing back.",
	"other services may have the same regression.", "other services may have the same trouble.",
	"It was already exceeded before the deployment: ", "It was already broken before the deployment: ",
	"Its regression has ended, but kept coming back or spared the old version: ", "Its trouble has ended, but kept coming back or spared the old version: ",
	"It still has the regression of ", "It still has the trouble of ",
	"The approval request for a breach got no answer,", "The question about a breach got no answer,",
	"but the approval request for an earlier breach got no answer.", "but the question about an earlier breach got no answer.",
	"Its regression may come back: ", "Its trouble may come back: ",
	" The regression continues: ", " The trouble goes on: ",
	"It shows whether the release causes the regression,", "It shows whether the trouble comes from the release,",
	"The regression has ended.", "The trouble is no longer seen.",
	"which had to be rolled back (watch", "which had to go back (watch",
	"It was to be rolled back in one step with", "It was to go back in one step with",
	"To roll back to ", "To go back to ",
	"To have a version to roll back to next time", "To have a version to go back to next time",
	"The approval request is open.", "The question whether to roll back is open.",
	"The approval request is closed.", "The question whether to roll back is closed.",
	"The approval request ended without enough votes.", "The question whether to roll back ended without enough votes.",
	"A vote on approval request ", "A vote on question ",
	"that this outage affects.", "that this outage puts in question.",
	"it can be rolled back once more.", "it can go back once more.",
	"The approval request stays open, as the plan says.", "The question stays open, as the plan says.",
	"To roll back sooner, stop the hook.", "To go back sooner, stop the hook.",
	"There is too little history.", "There is no history.",
	" has no data for the same minutes.", " has no data.",
	"the approval request ends", "the question ends",
	"sees a regression.", "sees trouble.",
	"The service has recovered. The regression of ", "The service has recovered. The trouble of ",
)

var (
	percentileLimit = regexp.MustCompile(`Your p[\d.]+ limit allows`)
	staysLive       = regexp.MustCompile(`, \S+ stays live unless more goes wrong`)
	lateOnset       = regexp.MustCompile(`It began (\S+) after the deployment, so an unrelated outage may be the cause`)
	wouldUndo       = regexp.MustCompile(`Rolling back to (\S+) would undo`)
	wentBack        = regexp.MustCompile(`People rolled (\S+) back to an older`)
)

func inFormerWords(text string) string {
	text = staysLive.ReplaceAllString(text, ", Bakewatch rolls back only if it finds clearer evidence")
	text = lateOnset.ReplaceAllString(text, "It began after $1 without trouble, as an outage elsewhere would")
	text = wouldUndo.ReplaceAllString(text, "Going back to $1 would undo")
	text = wentBack.ReplaceAllString(text, "People went back from $1 to an older")
	return percentileLimit.ReplaceAllString(formerWords.Replace(text), "Limit:")
}

// hadText reports whether a released version had the text in this message. Their questions had all the details.
func (m sentMessage) hadText(text string) bool {
	whole := m.text()
	if m.Question != nil {
		whole += "\n" + m.Title + "\n" + strings.Join(m.Question.Details, "\n")
	}
	last := lastWords.Replace(whole)
	return phrase.Quotes(whole, text) || phrase.Quotes(last, text) || phrase.Quotes(inFormerWords(last), text)
}
