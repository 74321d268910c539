package scaffold

import (
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/rules"
)

// offerRefusals returns comments that follow the plan's rules. Only the team knows if its clients can cause refusals.
func offerRefusals(c *survey.Candidate) string {
	if !c.CountsRefusals() {
		return ""
	}
	settings := []setting{{key: "severity", value: quoteTOML(rules.SeverityCritical.String())}}
	const offer = "# If refusals such as 401, 429 or a class such as 4xx replace successes, you are only asked. To roll back without approval, uncomment:\n"
	if c.Proxy != "" { // its plan ends in that rule
		return offer + commentOut(formatSettings(settings))
	}
	return "\n" + offer + commentOut(renderRule(rules.KindWork, settings...))
}

func commentOut(lines string) (text string) {
	for line := range strings.Lines(strings.TrimPrefix(lines, "\n")) {
		text += "# " + line
	}
	return text
}
