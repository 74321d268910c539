package livecheck

import "github.com/bakewatch/bakewatch/internal/judge"

type probesPast interface {
	DescribeProbes() (useful, useless []string)
}

// checkBlackbox says what each probe could prove.
func (c *ruleCheck) checkBlackbox() {
	past, hasStarted := judge.As[probesPast](c.readPast())
	if !hasStarted || c.err != nil {
		return
	}
	useful, useless := past.DescribeProbes()
	if len(useful)+len(useless) == 0 {
		c.report(newFinding(LevelError, "query", "probes", "it selects no probe that ran in the last minutes, so no version can pass").
			withHint("compare its labels with those of probe_success in Prometheus"))
	}
	for _, text := range useless {
		c.report(newFinding(LevelWarning, "sensitivity", "probes", "%s", text))
	}
	for _, text := range useful {
		c.report(newFinding(LevelNote, "sensitivity", "probes", "%s", text))
	}
}
