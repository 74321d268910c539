package scaffold

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/rules"
)

// renderGuessedRules writes out what was recognized by its shape. The default rules follow from these.
func renderGuessedRules(c *survey.Candidate) (text string) {
	g := c.Guess
	requests := setting{"requests", quoteTOML(g.Requests), describeTraffic(c)}
	switch {
	case c.HasPreset():
	case g.Errors != "":
		text += renderErrorRate(g, requests)
		for i, errors := range g.MoreErrors {
			name := setting{key: "name", value: quoteTOML(fmt.Sprintf("%s-%d", errorRateKind, i+2))}
			text += renderErrorRate(survey.Guess{Requests: g.Requests, Errors: errors}, name, setting{key: requests.key, value: requests.value})
		}
	case g.Requests != "":
		text += renderRule(rules.KindWork, requests)
	default:
		text += renderRule(rules.KindInstances, setting{key: "targets", value: quoteTOML(selectOwnTargets(c))})
	}
	if g.Histogram != "" {
		settings := []setting{{key: "histogram", value: quoteTOML(g.Histogram)}}
		if !g.HasUnit() {
			settings = append(settings, setting{"unit", quoteTOML("s"), `or "ms": its name doesn't tell`})
		}
		text += renderRule(latencyKind, settings...)
	}
	if g.ProgramUp != "" {
		text += renderRule(rules.KindInstances, setting{key: "name", value: quoteTOML("program")}, setting{"targets", quoteTOML(g.ProgramUp), "up is only its exporter's"})
	}
	if c.Proxy != "" {
		text += renderProxyRules(c)
	}
	return text
}

func renderErrorRate(g survey.Guess, first ...setting) string {
	settings := slices.Concat(first, []setting{{key: "errors", value: quoteTOML(g.Errors)}})
	if g.RequestsExcludeErrors() {
		settings = append(settings, setting{"requests_exclude_errors", "true", "the two are added up"})
	}
	return renderRule(errorRateKind, settings...)
}

const connectionsAdvice = "give the service a waypoint if it serves HTTP or gRPC, or let Prometheus scrape it, and run bakewatch init again"

// describeUnseenRequests returns "" unless the candidate counts connections instead.
func describeUnseenRequests(c *survey.Candidate) string {
	if !c.SeesOnlyConnections() {
		return ""
	}
	return "the plan sees only TCP connections, not failed requests; " + connectionsAdvice
}

// remarkOnGuess returns comments on what the team should confirm, and on what the plan can't see.
func remarkOnGuess(c *survey.Candidate) (text string) {
	switch g := c.Guess; {
	case c.IsOnlyProbed():
		text = "# It has no metrics of its own, so a version passes if its probes succeed.\n"
	case c.SeesOnlyConnections():
		text = "# It sees only TCP connections, so a version that fails every request passes. Where messages say requests, read connections.\n" +
			"# Pods that stop can break connections too, so failed ones never roll it back without approval.\n" +
			"# To judge requests, " + connectionsAdvice + ".\n"
	case c.Preset.ExceptionsPreset != "":
		text = fmt.Sprintf("# An unhandled exception may count as a success, until the service also has the metrics of preset %q.\n", c.Preset.ExceptionsPreset)
	case c.HasPreset():
	case c.Front != nil && g.Errors == "":
		text = "# The service's own job counts no errors, so those at its proxy are judged.\n"
	case g.Errors != "":
		text = "# No preset fits, so the metrics below were chosen by their shape. Make sure that errors counts the service's own failures.\n"
	case g.Requests != "":
		text = "# No preset fits, so the metrics below were chosen by their shape. Errors aren't judged: nothing marks them.\n"
	default:
		text = "# No metric counts its throughput, so a version passes if its instances keep running. Some libraries export none until the first request.\n"
	}
	for _, choice := range describeChoices(c) {
		text += "# init " + choice + ".\n"
	}
	return text
}

// describeChoices returns what a person might have chosen otherwise.
func describeChoices(c *survey.Candidate) (choices []string) {
	g := c.Guess
	if others := g.OtherRequests; len(others) > 0 {
		choices = append(choices, fmt.Sprintf("had to choose what counts requests, and chose %s over %s", g.Requests, joinFirst(others)))
	}
	if c.HasPreset() && g.Histogram != "" {
		choices = append(choices, "chose "+g.Histogram+" for latency by its shape")
	}
	return choices
}

// summarize says in a few words how a new plan measures its service.
func summarize(c *survey.Candidate) string {
	switch versions := describeVersionSource(c); {
	case c.IsOnlyProbed():
		return "only its probes"
	case c.HasPreset():
		return c.Preset.Name + ", " + versions + ", " + describeTraffic(c)
	case c.Proxy != "":
		return "behind " + c.Proxy + ", " + c.Guess.Requests + " by its shape, " + describeTraffic(c)
	case c.Guess.Requests != "":
		return c.Guess.Requests + " by its shape, " + versions + ", " + describeTraffic(c)
	case c.Front != nil:
		return "its instances, " + versions
	default:
		return "only its instances, " + versions
	}
}
