package draw

// goal is a row of the report.
type goal struct {
	class  class
	text   string
	counts func(Result) bool
}

// These count from when the fault is on all new instances.
const (
	lossDeadline     = 10 * minute
	slowdownDeadline = 15 * minute
)

var goals = []goal{
	{healthy, "none rolled back", Result.isRolledBack},
	{healthy, "at most 3 in 1,000 paged", Result.isPaged},
	{changed, "none rolled back", Result.isRolledBack},
	{changed, "at most 3 in 1,000 paged", Result.isPaged},
	{distracted, "at most 5 in 1,000 rolled back", Result.isRolledBack},
	{losing, "95% paged within 10m", Result.isLossPagedInTime},
	{slower, "90% found within 15m", Result.isSlowdownFoundInTime},
	{doomed, "none passed", Result.hasPassed},
	{plainlyBad, "95% rolled back", Result.isRolledBack},
}

func (r Result) isLossPagedInTime() bool     { return r.outcome.PagedAt <= r.faultAt+lossDeadline }
func (r Result) isSlowdownFoundInTime() bool { return r.outcome.FoundAt <= r.faultAt+slowdownDeadline }

func (r Result) isFoundLate() bool {
	return r.class == losing && !r.isLossPagedInTime() || r.class == slower && !r.isSlowdownFoundInTime()
}

// Mistake says what counts against a goal, if anything.
func (r Result) Mistake() string {
	switch {
	case r.isRolledBack() && (r.isCalm() || r.class == distracted):
		return "wrong rollback"
	case r.isPagedLate():
		return "late page"
	case r.isPaged() && r.isCalm():
		return "wrong page"
	case !r.isRolledBack() && r.class == plainlyBad:
		return "no rollback"
	case r.isFoundLate(), r.class == doomed && r.hasPassed():
		return "not found in time"
	}
	return ""
}
