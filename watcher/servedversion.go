package watcher

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// ServedVersion was live before the watched one, as the metrics or the executor show, and isn't known to have been unhealthy.
type ServedVersion struct {
	Name string
	// DoubtReason is empty if it was measured as healthy, and served right before the rollout.
	DoubtReason       string
	IsNamedByExecutor bool
	// Record is set instead for a version that was watched. It answers one of ListTargetQuestions.
	Record *target.Record
}

// NeedsServedVersions reports whether the open watch may have a better target than the journal knows.
// lastLive is what the executor named before the deployment, or "".
func (l Lane) NeedsServedVersions(lastLive string) bool {
	w := l.OpenWatch
	return w.mayChangeTarget() && (w.RollbackTarget.Version == "" || w.RollbackTarget.DoubtReason != "" ||
		w.RollbackTarget.Version != l.AnnouncedName(cmp.Or(lastLive, w.Deployment.PreviousVersion)) || len(l.Ledger.History().List(history.Unannounced)) > 0)
}

func (w *Watch) mayChangeTarget() bool {
	if w == nil || w.RollbackDecision != nil || w.reopens != nil || w.IsRollbackDeployment || w.Deployment.Strategy == rules.StrategyFeatureToggle {
		return false
	}
	d := w.Deployment
	_, hasWayBack := w.Plan.RollbackForStrategy(d.Strategy)
	isRuledByOlderBuild := w.Ruling.DecidingRuleName != "" && w.Ruling.PowerOnRequest == rules.PowerNone // an upgrade must not set off a rollback
	return hasWayBack && !versionname.MayMean(d.Version, d.PreviousVersion) && !isRuledByOlderBuild
}

// newTargetFoundNote offers the first served version that the lane knows nothing against, and records a better target.
func (l Lane) newTargetFoundNote(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if len(in.ServedVersions) == 0 || !w.mayChangeTarget() {
		return Entry{}, false
	}
	for _, served := range in.ServedVersions {
		served, ok := l.withAnnouncedName(served)
		if !ok || served.Record != nil || slices.Contains(w.Deployment.FloatingVersions, served.Name) {
			continue
		}
		chosen := l.Ledger.chooseRollbackTarget(w.Deployment, *w.Plan, served)
		guarded := l.Ledger.guardTarget(chosen, w.Deployment)
		text := "The rollback target is " + chosen.Version + ". " + cmp.Or(guarded.BelowRollbackFloorReason, guarded.DoubtReason, "It was live and healthy right before this rollout.")
		e := Entry{Kind: EntryNoted, NoteTopic: NoteTopicTargetFound, FoundTarget: &chosen, Text: text}
		if chosen.DoubtReason == "" {
			e.Predecessor = chosen.Version
		}
		return e, chosen.Version == served.Name && l.isBetterTarget(guarded)
	}
	return Entry{}, false
}

// withAnnouncedName doubts a name that only the metrics give, unless it fits the events: a label may never change, or may be
// no name that the executor can deploy.
func (l Lane) withAnnouncedName(served ServedVersion) (ServedVersion, bool) {
	d, name, doubt := l.OpenWatch.Deployment, l.AnnouncedName(served.Name), ""
	if versionname.MayMean(name, d.PreviousVersion) {
		name = d.PreviousVersion
	}
	switch {
	case served.IsNamedByExecutor, name == d.PreviousVersion && !l.Ledger.IsUnannounced(name) && !l.OpenWatch.wasDiscovered:
	case !areSpelledAlike(name, d.Version):
		doubt = fmt.Sprintf("%s is only a label in the metrics, and isn't spelled like %s.", name, d.Version)
	case d.PreviousVersion != "" && d.PreviousVersion != name && !l.Ledger.IsUnannounced(name) && !l.Ledger.didNotServe(d.PreviousVersion):
		doubt = fmt.Sprintf("The metrics show %s before this rollout, but the events name %s.", name, d.PreviousVersion)
	}
	served.Name, served.DoubtReason = name, cmp.Or(served.DoubtReason, doubt)
	return served, rules.IsValidName(name) && !isConstantLabel(l.Ledger, name) && l.Ledger.mayReturnTo(name, d)
}

// areSpelledAlike is true for 1.9 and 2.0 or two commits, but not for 1.9 and v2.0 or shop:2.0.
func areSpelledAlike(a, b string) bool {
	x, y := rules.ParseVersionName(a), rules.ParseVersionName(b)
	if x.IsHash() || y.IsHash() {
		return x.HasSameFormAs(y) && len(a) == len(b)
	}
	i, j := strings.IndexAny(a, "0123456789"), strings.IndexAny(b, "0123456789")
	return i >= 0 && j >= 0 && a[:i] == b[:j] && x.Image == y.Image && strings.Contains(a, ".") == strings.Contains(b, ".")
}

func (l Lane) isBetterTarget(found authority.RollbackTarget) bool {
	current := l.OpenWatch.RollbackTarget
	if found.Version == current.Version {
		return found.DoubtReason == "" && current.DoubtReason != ""
	}
	return !l.OpenWatch.hasOpenOrPausedQuestion() && (current.Version == "" || found.BelowRollbackFloorReason == "")
}

func applyFoundTarget(l *Lane, e Entry) {
	if e.FoundTarget == nil || l.OpenWatch == nil {
		return
	}
	w := *l.OpenWatch
	for _, version := range slices.Sorted(maps.Keys(e.Records)) {
		w.start.rowsBeforeReading = append(slices.Clip(w.start.rowsBeforeReading), l.Ledger.findRowToRecord(version))
		l.Ledger = l.Ledger.withRecord(version, e.Records[version])
	}
	if e.Predecessor != "" {
		w.Deployment = l.withPredecessor(w.Deployment, e.Predecessor)
		l.Ledger = l.Ledger.withPredecessor(e.Predecessor)
	}
	w.RollbackTarget, l.OpenWatch = l.Ledger.guardTarget(*e.FoundTarget, w.Deployment), &w
	if e.FoundTarget.DoubtReason == "" && e.Records == nil {
		l.Ledger = l.Ledger.withServedPredecessor(e.FoundTarget.Version, history.Label)
	}
}

func (l Ledger) didNotServe(version string) bool {
	past, _ := l.lastWatchOf(version)
	return past.DidNotServe && !past.IsFalseAlarm
}

// failsToServe reports whether the version is known not to do its users' work, so that it is no way back.
func (w *Watch) failsToServe() bool {
	isDown := w.IsLikelyCauseOfBreach() && w.KeptByVoteAt.IsZero() && slices.ContainsFunc(w.Plan.Rules, func(spec rules.RuleSpec) bool {
		return spec.WatchesLife() && slices.Contains(w.Ruling.BreachedRuleNames, spec.Name)
	})
	return isDown || w.HasRolloutFailed() || w.mayNotHaveCome() || w.LastTrafficNoteTopic == NoteTopicTrafficOnOtherVersions
}
