package livecheck

const exceptionsRuleName = "exceptions"

// checkExceptionsRule only notes what is missing, because the plan works without it.
func (c *ruleCheck) checkExceptionsRule() {
	if c.spec.Name != exceptionsRuleName { // a counter of retries may begin with the first one
		return
	}
	if requests := c.selectorOf("requests"); !c.hadSeries(requests) {
		c.report(newFinding(LevelNote, "sensitivity", "kind", "there is no %s, so an unhandled exception may count as a success", requests.Metric).
			withHint("export it (ASP.NET Core 8 with prometheus-net does), or count requests outside the exception handler"))
	}
}
