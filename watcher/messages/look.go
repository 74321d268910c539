package messages

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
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
	if look.Offer.Refusal == "" {
		m.Lines = append(m.Lines, "To roll it back: "+look.Offer.Command())
	} else {
		m.Lines = append(m.Lines, "Bakewatch can't roll it back. "+look.Offer.Refusal)
	}
	if p := plot.OfLook(*look); p.HasCurve() {
		m.Plot = actions.NewImage(p.Description(), p.PNG)
	}
	return m, chatAudienceOnly
}
