package ownsigns

import "time"

// These are in rows, which are minutes unless the bake is very short.
const (
	leastRowsOfBake = 10
	// coldRows don't count without a breach, because many services fail a little while they connect.
	coldRows = 2
	// firstLookRows leave the yardstick its shortest window after those.
	firstLookRows = coldRows + 3
	// lookRows hold the yardstick's window for rare failures.
	lookRows = 15
	// glanceRows are read of all counters, as one row, because the server's time grows with series times rows.
	glanceRows = 2
	// Looks get rarer as a version gets older, but still overlap.
	leastPauseRows, longestPauseRows = 2, 10
	// breachRows are about as long as a rule takes to be sure.
	breachRows = 2
)

const (
	// The time before a deployment is read in steps that ten minutes of history can fill.
	beforeSpan, beforeStep = 30 * time.Minute, 150 * time.Second
	weekStep               = 5 * time.Minute

	// A watch reads the week of at most maxFamilies times maxFamily counters.
	maxFamily, maxFamilies = 20, 3
	// maxWeekSeries is how many series get a whole week. More get less, down to leastPast.
	maxWeekSeries, leastPast = 300, 3 * time.Hour

	// leastFactor keeps the drift of a busy counter out of chat.
	leastFactor = 2
	// leastBreachFailures stand in for the repeated blocks that a breach has no time for.
	leastBreachFailures = 5
	// busyRate is how many events a minute a rule of kind error-rate needs, so that it doesn't hold versions back.
	busyRate = 30

	// maxNameBytes bounds the name of a metric and the value of a label. Longer ones aren't judged.
	maxNameBytes = 150
)

// MaxSigns is how many counters one watch names.
const MaxSigns = 5
