package messages

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
	"github.com/bakewatch/bakewatch/watcher/plot"
)

// newLookMessage never pages, and is silent about a look that has found nothing.
func newLookMessage(e watcher.Entry) (actions.Message, []actions.Audience) {
	m, look := newMessageWithCommonFields(nil, e), e.Look
	if len(look.Findings) == 0 {
		return m, nil
	}
	m.Version, m.Level = look.Offer.From, actions.LevelWarning
	headline, rest := SplitFirstSentence(look.Findings[0].Text)
	m.Title, m.Lines = formatTitleWithDeployment(&m, ": %s", headline), rest
	for _, f := range look.Findings[1:] {
		m.Lines = append(m.Lines, f.Text)
	}
	age := rules.Duration(e.At.Sub(look.Offer.DeployedAt).Round(time.Hour))
	m.Lines = append(m.Lines, fmt.Sprintf("It was deployed %s ago. Something else may be the cause, and Bakewatch doesn't act on this.", age))
	addChatLines(&m, look.Offer.Doubt, describeOffer(look.Offer))
	if p := plot.OfLook(*look); p.HasCurve() {
		m.Plot = actions.NewImage(p.Description(), p.PNG)
	}
	return m, chatAudienceOnly
}

func describeOffer(offer watcher.RollbackOffer) string {
	if offer.Refusal != "" {
		return "Bakewatch can't roll it back. " + offer.Refusal
	}
	return "To roll it back: " + offer.Command()
}

// newFollowUpMessage is about what was open when a watch ended.
func newFollowUpMessage(e watcher.Entry) (actions.Message, []actions.Audience) {
	m, row := newMessageWithCommonFields(nil, e), topic.Of(e.NoteTopic)
	headline, figures := SplitFirstSentence(e.Text)
	m.Version, m.Level = e.Offer.From, row.Level
	addPageLines(&m, figures...)
	if e.NoteTopic == watcher.NoteTopicTrafficHarm {
		m.Title, m.IncidentState = formatTitleWithDeployment(&m, ": %s", headline), actions.AttentionNeeded
		addWholeLine(&m, e.DeployedText)
		addPageLines(&m, "Its watch saw too little to find this. Something else may be the cause, and Bakewatch won't roll back by itself.", e.Offer.Doubt, describeOffer(*e.Offer))
		return m, row.To
	}
	m.Title, m.IncidentState = fmt.Sprintf("%s (%s): %s", m.Service, m.Environment, headline), actions.AttentionResolved
	if e.Recovery == serving.Unchanged {
		addPageLines(&m, m.Version+" is still quarantined, although its rollback didn't help. Check that it has damaged no data.", describeHowToClear(&m))
	}
	return m, row.To
}
