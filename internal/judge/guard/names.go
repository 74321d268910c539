package guard

import "sync/atomic"

// Name is that of a Guard.
type Name string

// The allowances. Each stands beside the code that counts, in a call of Applies.
const (
	ColdStart        Name = "cold start"         // a young version may do worse; see eprocess.WarmUp.ToleranceAt first
	ColdInstances    Name = "cold instances"     // those that started later count once they are warm
	TimeOfDay        Name = "time of day"        // trouble that most days have at this time
	RaisedLevel      Name = "raised level"       // trouble that filled the half hour before the deployment
	MixOfRoutes      Name = "mix of routes"      // a route that was always bad is called more
	UnevenRequests   Name = "uneven requests"    // some take far longer than others, so their mean varies more by chance
	ControlInTrouble Name = "control in trouble" // the old version, known by its label, isn't clearly better, and the trouble began later
	Retrial          Name = "retrial"            // trouble that is long over is forgotten
	EarlyCrashes     Name = "early crashes"      // they stopped within the time of a start
	SeveralProcesses Name = "several processes"  // they answer at one address, so their counters only seem to grow
	LostInstance     Name = "lost instance"      // its requests are judged as its own, and not again as a fall of the whole service
	UsualExit        Name = "usual exit"         // the previous version's pods ended with code 0 too
	UsualAlert       Name = "usual alert"        // it fires without a deployment too
	BadStandby       Name = "bad standby"        // the bad version's instances still fail, beside those of its fix
	UnknownDemand    Name = "unknown demand"     // the past is too short to tell a mild fall from an ordinary one
	IdleService      Name = "idle service"       // it is judged by what it served before it rested
	RuleWithoutData  Name = "rule without data"  // a default rule that can't see this service holds no pass back
)

// The doubts. A rule states them with Finding.Note.
const (
	NoPast         Name = "no past"         // what is usual is unknown
	NoControl      Name = "no control"      // the measure needs an old version beside it
	UnsoundData    Name = "unsound data"    // counts are late, missing or wrong
	UnknownVersion Name = "unknown version" // what fails may belong to another version or service
	UnknownMix     Name = "unknown mix"     // slow routes may only be called more
	NoProof        Name = "no proof"        // the value has stayed above a written limit, which chance could do too
	WeakSign       Name = "weak sign"       // it has harmless causes too
	FormerLimit    Name = "former limit"    // the rule couldn't roll back when an earlier release stored its plan
	AfterBake      Name = "after the bake"  // a watch that ran in time would have been over
	AwaitedControl Name = "awaited control" // it has started just before the rollback, and may yet show an outage
)

var interceptor atomic.Pointer[func(Name) bool]

// Applies returns whether the guard's condition is met, unless a proof or a measurement has switched the guard off.
func (n Name) Applies(isMet bool) bool {
	if mayApply := interceptor.Load(); isMet && mayApply != nil {
		return (*mayApply)(n)
	}
	return isMet
}

// Intercept asks mayApply before each guard of the whole process applies, until run returns. Only tests and the benchmark call it.
func Intercept(mayApply func(Name) bool, run func()) {
	interceptor.Store(&mayApply)
	defer interceptor.Store(nil)
	run()
}
