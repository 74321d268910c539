package watcher

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
)

// PromotionVerdict says what a deployment tool may do with a version.
type PromotionVerdict string

// The verdicts.
const (
	PromotionVerdictPromote  PromotionVerdict = "promote"   // the stage or the whole watch has passed
	PromotionVerdictHold     PromotionVerdict = "hold"      // wait: it hasn't passed, or there is too little data
	PromotionVerdictRollBack PromotionVerdict = "roll-back" // a rollback was decided
)

// PromotionAdvice is a verdict with its reason and watch.
type PromotionAdvice struct {
	Verdict             PromotionVerdict `json:"verdict"`
	Reason              string           `json:"why"`
	Service             string           `json:"service"`
	DeployedEnvironment string           `json:"environment"`
	Version             string           `json:"version"`
	Stage               string           `json:"stage,omitempty"` // the current one
	WatchSeq            uint64           `json:"watch"`
	DeploymentEventID   string           `json:"id"`
	WatchPhase          WatchPhase       `json:"phase"`
	WatchOutcome        WatchOutcome     `json:"outcome,omitempty"`
}

// PromotionAdviceRequest asks whether a version may be promoted. Environment, Version and Stage are optional;
// by default the current ones are meant.
type PromotionAdviceRequest struct {
	Service     string `json:"service"`
	Environment string `json:"environment,omitempty"`
	Version     string `json:"version,omitempty"`
	Stage       string `json:"stage,omitempty"`
	// Revision is what the workload's controller calls the rollout, such as Argo's pod template hash.
	Revision string `json:"revision,omitempty"`
}

// promotionAdviser is a Desk that knows more about a rollout than its watch.
type promotionAdviser interface {
	AdvisePromotion(context.Context, PromotionAdviceRequest) (PromotionAdvice, error)
}

// AdvisePromotion returns ErrNotFound for a service that was never watched, and the errors of
// Desk.ShowWatch.
func AdvisePromotion(ctx context.Context, desk Desk, about PromotionAdviceRequest) (PromotionAdvice, error) {
	if adviser, ok := desk.(promotionAdviser); ok {
		return adviser.AdvisePromotion(ctx, about)
	}
	view, err := desk.ShowWatch(ctx, WatchRef{NumberEventIDOrService: about.Service, Environment: about.Environment, SkipsFeatureFlagLanes: true})
	if err != nil {
		return PromotionAdvice{}, err
	}
	if view.Lane.Service != about.Service && view.RenamedTo != about.Service {
		return PromotionAdvice{}, fmt.Errorf("service %q was never watched: %w", about.Service, ErrNotFound)
	}
	advice := view.PromotionAdviceFor(about.Version, about.Stage)
	mayBeOfEarlierRelease := about.Version == "" && (view.Outcome != "" || view.QueuedEventID != "")
	if mayBeOfEarlierRelease && advice.Verdict == PromotionVerdictPromote {
		advice.Verdict, advice.Reason = PromotionVerdictHold, fmt.Sprintf("%s has passed, but that may be the release before yours. Name the version.", view.Version)
	}
	if about.Revision != "" {
		advice.Verdict, advice.Reason = PromotionVerdictHold, fmt.Sprintf(`Revision %q is unknown. Does a source with use = "kubernetes" follow the workload?`, about.Revision)
	}
	return advice, nil
}

// PromotionAdviceFor returns whether the version may be promoted from the stage. Empty arguments mean the
// current ones.
func (v WatchView) PromotionAdviceFor(version, stage string) PromotionAdvice {
	advice := PromotionAdvice{
		Service: v.Lane.Service, DeployedEnvironment: v.Lane.Environment, Version: v.Version, Stage: v.stageName(),
		WatchSeq: v.WatchSeq, DeploymentEventID: v.EventID, WatchPhase: v.Phase, WatchOutcome: v.Outcome,
	}
	advice.Verdict, advice.Reason = v.promotionVerdict(), v.describeStatus()
	switch {
	case version != "" && !v.isCalled(version):
		advice.Verdict, advice.Reason = PromotionVerdictHold, fmt.Sprintf("The last watched version is %s, not %s. Was %s announced?", v.Version, version, version)
	case advice.Verdict == PromotionVerdictPromote && stage != "" && v.Outcome == "" && stage != v.stageName():
		advice.Verdict, advice.Reason = PromotionVerdictHold, fmt.Sprintf("The deployment is at stage %s, not %s. Was %s announced?", v.stageName(), stage, stage)
	}
	return advice
}

// isCalled accepts a name without its configuration, which callers can't know. In a URL, an unescaped plus sign is a space.
func (v WatchView) isCalled(name string) bool {
	return versionname.MayMean(strings.ReplaceAll(name, " ", "+"), v.Version)
}

func (v WatchView) stageName() string {
	if v.Stage == nil {
		return ""
	}
	return v.Stage.Name
}

// hasRollbackDecision reports whether a rollback was decided, and not the plan's fallback for one.
func (v WatchView) hasRollbackDecision() bool {
	switch v.Outcome {
	case OutcomeRolledBack:
		return true
	case OutcomeRollbackFailed, OutcomeRollbackResultUnknown:
		return v.RollbackTarget != ""
	default:
		return v.RollbackDecision != nil && (v.Ruling == nil || v.Ruling.FallbackExecutorName == "")
	}
}

// promotionVerdict is hold in every doubt: missing data neither promotes nor rolls back.
func (v WatchView) promotionVerdict() PromotionVerdict {
	isAtStage := v.Stage != nil && v.Outcome == "" // which other environments may hold
	if !v.PassedEarlyAt.IsZero() && !isAtStage {
		return PromotionVerdictPromote
	}
	switch v.Outcome {
	case OutcomePassed:
		return PromotionVerdictPromote
	case OutcomeRolledBack, OutcomeRollbackFailed, OutcomeRollbackResultUnknown:
		if !v.hasRollbackDecision() {
			return PromotionVerdictHold
		}
		return PromotionVerdictRollBack
	case "":
		switch {
		case v.hasRollbackDecision():
			return PromotionVerdictRollBack
		case v.RollbackDecision != nil:
			return PromotionVerdictHold
		case v.Stage != nil && !v.Stage.PromotableSince.IsZero() && v.Question == nil:
			return PromotionVerdictPromote
		}
	default:
	}
	return PromotionVerdictHold
}

// describeStatus describes the state of the watch and every rule that isn't healthy.
func (v WatchView) describeStatus() string {
	sentences := []string{fmt.Sprintf("The watch is %s.", cmp.Or(string(v.Outcome), string(v.Phase)))}
	if v.Stage != nil && v.Stage.PromotableSince.IsZero() {
		sentences = append(sentences, fmt.Sprintf("Stage %s hasn't passed yet.", v.Stage.Name))
	} else if v.Stage != nil {
		sentences = append(sentences, fmt.Sprintf("Stage %s passed.", v.Stage.Name))
	}
	if !v.PassedEarlyAt.IsZero() {
		sentences = append(sentences, cmp.Or(v.EarlyPass.Describe(v.Version), "People passed it early."))
	}
	if v.RolloutFailureText != "" {
		sentences = append(sentences, v.RolloutFailureText)
	}
	if v.LaneSuspendedReason != "" {
		sentences = append(sentences, "It is suspended until Bakewatch restarts.", v.LaneSuspendedReason)
	}
	if v.Reason != "" {
		sentences = append(sentences, v.Reason)
	}
	for _, e := range v.Evaluations {
		if e.Verdict != rules.VerdictHealthy && !isQuiet(v.Plan, e) && (e.Reason == "" || !phrase.Quotes(v.Reason, e.Summarize())) {
			sentences = append(sentences, strings.TrimSpace(fmt.Sprintf("Rule %q is %s. %s", phrase.Rule(v.Plan, e.RuleName), e.Verdict, e.Summarize())))
		}
	}
	return strings.Join(sentences, " ")
}
