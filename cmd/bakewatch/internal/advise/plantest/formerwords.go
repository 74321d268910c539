package plantest

import (
	"regexp"
	"strings"

	"github.com/bakewatch/bakewatch/internal/phrase"
)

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
)

var (
	percentileLimit = regexp.MustCompile(`Your p[\d.]+ limit allows`)
	staysLive       = regexp.MustCompile(`, \S+ stays live unless more goes wrong`)
)

func inFormerWords(text string) string {
	text = staysLive.ReplaceAllString(text, ", Bakewatch rolls back only if it finds clearer evidence")
	return percentileLimit.ReplaceAllString(formerWords.Replace(text), "Limit:")
}

// hadText reports whether a released version had the text in this message. Their questions had all the details.
func (m sentMessage) hadText(text string) bool {
	whole := m.text()
	if m.Question != nil {
		whole += "\n" + m.Title + "\n" + strings.Join(m.Question.Details, "\n")
	}
	return phrase.Quotes(whole, text) || phrase.Quotes(inFormerWords(whole), text)
}
