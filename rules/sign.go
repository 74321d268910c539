package rules

import "encoding/json"

import "time"

// The kinds of rules that look for signs of life. Plans get them without listing them.
const (
	KindWork      = "work"
	KindInstances = "instances"
	KindPods      = "pods"
)

// The kinds of rules that can speak against a version, but never for it.
const (
	KindResources = "resources"
	KindAlerts    = "alerts"
)

// IsSideRule reports whether the rule is of KindResources or KindAlerts, or is about callers or own counters.
func (s RuleSpec) IsSideRule() bool {
	return s.Kind == KindResources || s.Kind == KindAlerts || s.Kind == "callers" || s.Kind == "error-counters"
}

// RuleOrigin says why a plan has a rule that it doesn't list; empty: it lists the rule.
type RuleOrigin string

// OriginPreset is that of a default rule.
const OriginPreset RuleOrigin = "preset"

// KindSecurityScan is the kind of rule that judges a scanner's findings.
const KindSecurityScan = "security-scan"

// CountsOnlyNewFindings reports whether the rule judges a scan with new_only.
func (s RuleSpec) CountsOnlyNewFindings() bool {
	var options struct {
		NewOnly bool `json:"new_only"`
	}
	return s.Kind == KindSecurityScan && json.Unmarshal(s.Options, &options) == nil && options.NewOnly
}

// WatchesLife reports whether the rule is of KindWork, KindInstances or KindPods.
func (s RuleSpec) WatchesLife() bool {
	return s.Kind == KindWork || s.Kind == KindInstances || s.Kind == KindPods
}

// JudgesOnlyPods reports whether the plan's one rule is of KindPods, so that it needs no Prometheus.
func (p Plan) JudgesOnlyPods() bool { return len(p.Rules) == 1 && p.Rules[0].Kind == KindPods }

// Patience returns how long a version may show no sign of life. The default leaves time to act within three minutes.
func (s RuleSettings) Patience() time.Duration {
	patience := Duration(135 * time.Second)
	switch {
	case s.MinBreachDuration > 0:
		patience = s.MinBreachDuration
	case s.BakeDuration > 0:
		patience = min(patience, s.BakeDuration/2)
	}
	return time.Duration(max(patience, 2*s.EvaluationInterval))
}

// MaxSampleAge returns how old a sign of life may be. An older one is missing data, which must not outlast Patience.
func (s RuleSettings) MaxSampleAge() Duration {
	return max(Duration((s.Patience() / 2).Truncate(time.Second)), s.EvaluationInterval*3/2)
}

// Sign is what a rule saw that its verdict doesn't tell, for the plan's other rules and for messages.
type Sign string

// The signs.
const (
	SignColdStart        Sign = "cold-start"        // far more bad events than usual, which are tolerated for now
	SignDoubt            Sign = "doubt"             // the next minutes will tell, and the version can't pass until then
	SignIdle             Sign = "idle"              // the version has served, and the service now rests as it usually does
	SignRemark           Sign = "remark"            // the version does no harm, but its pass should mention the reason
	SignNoUsers          Sign = "no-users"          // other versions do the work
	SignWorkStopped      Sign = "work-stopped"      // no version does
	SignCrashLoop        Sign = "crash-loop"        // counters fall because processes restart
	SignMayLoop          Sign = "may-loop"          // a leak has ended in a restart, and the next minutes will tell whether it comes back
	SignCountersFell     Sign = "counters-fell"     // it isn't known yet why
	SignSeveralProcesses Sign = "several-processes" // they fall because several processes answer at one address
	SignHeldUp           Sign = "held-up"           // some pods wait for the cluster, and others serve
	SignNeverHadData     Sign = "never-had-data"    // neither before the deployment nor since
	SignNotJudged        Sign = "not-judged"        // likewise, and the version may pass without this rule
)

// MeansNoWork reports whether the version doesn't do the work that is expected of it.
func (s Sign) MeansNoWork() bool { return s == SignNoUsers || s == SignWorkStopped }

// Rollout is how far a deployment has come. Its times may be later than the instant that is evaluated.
type Rollout struct {
	EndedAt        time.Time // zero: it goes on
	Stage          string    // the last one; empty: there was none
	StageStartedAt time.Time
	HasFailed      bool // the deployment tool has given up
}

// RolloutOf returns what the event itself tells.
func RolloutOf(d Deployment) Rollout {
	switch d.Step {
	case DeploymentStarted:
		return Rollout{}
	case DeploymentStageReached:
		return Rollout{Stage: d.StageName, StageStartedAt: d.OccurredAt}
	default:
		return Rollout{EndedAt: d.OccurredAt}
	}
}

// HasEndedBy reports whether the rollout was over at that instant.
func (r Rollout) HasEndedBy(at time.Time) bool { return !r.EndedAt.IsZero() && !r.EndedAt.After(at) }
