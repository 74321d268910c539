package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// rollbackTarget returns the version that a rollback of d would restore.
func (l Ledger) rollbackTarget(d rules.Deployment, plan rules.Plan) authority.RollbackTarget {
	return l.guardTarget(l.chooseRollbackTarget(d, plan, ServedVersion{}), d)
}

// guardTarget adds what speaks against any target, however it was chosen.
func (l Ledger) guardTarget(t authority.RollbackTarget, d rules.Deployment) authority.RollbackTarget {
	if slices.Contains(d.FloatingVersions, t.Version) {
		return authority.RollbackTarget{MissingReason: fmt.Sprintf(
			"No rollback can go to %s, because its image is whatever was pushed last. Deploy a good image by its tag or digest.", t.Version)}
	}
	return l.markTargetIfBelowRollbackFloor(l.doubtTargetAfterDamage(l.doubtTargetOfOtherImage(l.guardAgainstBadCommit(t), d)), d)
}

// chooseRollbackTarget hands all that is known to target.Choose. found is what the metrics or the executor show, or zero.
func (l Ledger) chooseRollbackTarget(d rules.Deployment, plan rules.Plan, found ServedVersion) authority.RollbackTarget {
	rollback, _ := plan.RollbackForStrategy(d.Strategy)
	if d.Strategy == rules.StrategyFeatureToggle {
		return l.flagRollbackTarget(d, rollback)
	}
	versions := l.listEarlierVersions(d)
	if rollback.TargetChoice == rules.TargetPreviousVersion {
		versions = slices.DeleteFunc(versions, func(v target.Version) bool { return v.Name != d.PreviousVersion })
	}
	record, _ := l.recordOf(tenure{version: found.Name})
	if record.Harm != "" { // its good minutes may be those of another time
		found.DoubtReason = cmp.Or(found.DoubtReason, l.describeVersion(tenure{version: found.Name}, d).Unconfirmed)
	}
	found.DoubtReason = cmp.Or(record.DescribeDoubtOfRecovery(found.Name), found.DoubtReason)
	seen := target.Version{Name: found.Name, Unconfirmed: found.DoubtReason}
	switch {
	case found.Name != "" && found.DoubtReason == "":
		versions = slices.Insert(versions, 0, seen)
	case found.Name != "" && (rollback.TargetChoice != rules.TargetPreviousVersion || target.Choose(versions).Version == ""):
		versions = append(versions, seen)
	case d.PreviousVersion == d.Version && !slices.ContainsFunc(versions, target.Version.IsFit):
		return authority.RollbackTarget{MissingReason: "The previous version is the same one."}
	}
	return target.Choose(versions)
}

// weighTarget adds what speaks against the open watch's target by what serves now.
func (l Lane) weighTarget(now serving.Now) authority.RollbackTarget {
	w := l.OpenWatch
	t := w.RollbackTarget
	if t.Version == "" {
		return t
	}
	t = l.Ledger.weighLateTrouble(t, w.Deployment.Version, now)
	if t.Version == l.Ledger.predecessor() && l.Ledger.hasPassed(t.Version) {
		t = target.CompareRoutes(t, w.Deployment.Version, now)
	}
	t.NewerVersion = cmp.Or(l.nameNewerVersion(now.Newer), w.newerVersion)
	if t.NewerVersion != "" {
		t.DoubtReason = strings.TrimSpace(fmt.Sprintf("%s came after %s without an event, and a rollback may replace it too. %s", t.NewerVersion, w.Deployment.Version, t.DoubtReason))
	}
	return withDoubtOfControls(t, w.Controls)
}

func (l Ledger) weighLateTrouble(t authority.RollbackTarget, present string, now serving.Now) authority.RollbackTarget {
	if record, _ := l.recordOf(tenure{version: t.Version}); record.HadPassed || record.Harm == "" && !record.Last.HasLostExcuse {
		return record.Last.Compare(t, present, now)
	}
	return t
}

// tenure is the last time that a version was live. Its times are zero if they are unknown.
type tenure struct {
	version     string
	from, until time.Time
	knownBy     history.Witness
}

// listTenures returns one for each version that was live before d, the latest first. What the lane has seen counts
// before what d's event says, unless that is a cluster's word.
func (l Ledger) listTenures(d rules.Deployment) (all []tenure) {
	for _, r := range l.History().Earlier() {
		isOwn := r.Version == d.Version || l.IsUnannounced(r.Version) && rules.IsSameVersion(r.Version, d.Version)
		if !isOwn {
			all = append(all, tenure{r.Version, r.From, r.Until, r.KnownBy})
		}
	}
	isPrevious := func(t tenure) bool { return t.version == d.PreviousVersion }
	if d.PreviousVersion != "" && d.PreviousVersion != d.Version && !slices.ContainsFunc(all, isPrevious) {
		all = append(all, tenure{version: d.PreviousVersion})
	}
	if i := slices.IndexFunc(all, isPrevious); i > 0 && l.trustsPreviousVersion(d) {
		all = slices.Concat(all[i:i+1], all[:i], all[i+1:])
	}
	return all
}

func (l Ledger) listEarlierVersions(d rules.Deployment) (all []target.Version) {
	for _, t := range l.listTenures(d) {
		all = append(all, l.describeVersion(t, d))
	}
	return all
}

// describeVersion collects what the lane knows against going back from d to a version.
func (l Ledger) describeVersion(t tenure, d rules.Deployment) target.Version {
	v := target.Version{Name: t.version, Barred: l.describeSuspicion(t.version)}
	isHealthy, hasServedWell := l.isHealthy(v.Name), l.History().Has(history.ServedWell, v.Name)
	word := l.findLastWord(v.Name)
	record, hasRecord := word.toRecord(l, t)
	switch {
	case hasRecord && isHealthy && record.HadPassed: // later trouble needn't be its own
		v.Unconfirmed = record.DescribeDoubtOfRecovery(v.Name)
		if record.Harm != "" {
			v.Unconfirmed = v.Name + " was degraded itself when it was deployed last."
		}
	case hasRecord:
		if !record.IsPartial {
			v.LiveFor = t.until.Sub(t.from)
		}
		v = record.Describe(v)
	case isHealthy:
		if word.wasWatched && l.DidWatchEndBadly(word.newest) {
			v.Unconfirmed = v.Name + " was degraded itself when it was deployed last."
		}
	case word.newest.DidNotServe && !word.newest.IsFalseAlarm:
		v.Barred = cmp.Or(v.Barred, v.Name+" was announced, but didn't serve its users.")
	case word.wasWatched:
		v.Against = v.Name + " never passed here."
	case v.Name == d.PreviousVersion && d.WasPreviousHealthy, hasServedWell && (!t.until.IsZero() || v.Name == l.predecessor()):
		return v
	case v.Name == l.RollbackFloorVersion && l.RollbackFloorNeverWentLive:
		v = target.Record{IsPartial: true}.Describe(v)
	case hasServedWell:
		v.Unconfirmed = v.Name + " was healthy here earlier, but wasn't seen to serve right before this rollout."
	case t.knownBy == history.Executor, t.knownBy == history.Label:
		v.Unconfirmed = v.Name + " served without an event, and was never watched here."
	case l.IsUnannounced(d.Version):
		v.Unconfirmed = v.Name + " never passed here."
	default:
		v.Unconfirmed = v.Name + " is only known from the event and was never watched here."
	}
	if l.IsUnannounced(v.Name) {
		v.Unconfirmed = cmp.Or(v.Unconfirmed, v.Name+" is only known from the metrics and was never announced.")
	}
	return v
}

func (l Ledger) describeSuspicion(version string) string {
	switch {
	case slices.Contains(l.QuarantinedVersions, version) && l.isCleared(version):
		return version + " was rolled back here, and hasn't served well since."
	case slices.Contains(l.QuarantinedVersions, version):
		return version + " is quarantined, because it was rolled back here."
	case l.History().Has(history.Left, version):
		return fmt.Sprintf("People rolled %s back to an older version.", version)
	}
	return l.guardAgainstBadCommit(authority.RollbackTarget{Version: version}).MissingReason
}

// lastWord is the row that says how a version did, with its watch.
type lastWord struct {
	history.Row
	watch      PastWatch
	newest     PastWatch // the version's last watch, also if it was cancelled, or the history has forgotten it
	wasWatched bool
}

// findLastWord counts a cancelled rollout only if there is no other.
func (l Ledger) findLastWord(version string) (found lastWord) {
	found.newest, found.wasWatched = l.lastWatchOf(version)
	for _, r := range l.History() {
		if r.Version != version || r.Watch == 0 && r.Record == nil {
			continue
		}
		p, _ := findFirst(l.PastWatches, func(p PastWatch) bool { return p.WatchSeq == r.Watch && p.Version == version })
		isWithdrawn := p.Outcome == OutcomeCancelled && r.Record != nil && r.Record.IsPartial
		if found.Version == "" || !isWithdrawn {
			found.Row, found.watch = r, p
		}
	}
	return found
}

func (l Ledger) recordOf(t tenure) (target.Record, bool) {
	return l.findLastWord(t.version).toRecord(l, t)
}

// toRecord counts harm as kept if people have accepted it, called it a false alarm, or have gone back to it since.
func (w lastWord) toRecord(l Ledger, t tenure) (target.Record, bool) {
	if w.Record == nil {
		return target.Record{}, false
	}
	record := *w.Record
	if t.knownBy == history.Rollback && record.At.Before(t.from) {
		record.IsPartial, record.WasBrief, record.IsFixed = false, false, false
		return record.Kept(), true
	}
	if w.watch.IsFalseAlarm && record.Rule != "" { // however grave it seemed
		record.IsGrave, record.NeverStarted = false, false
	}
	if w.watch.IsFalseAlarm || isFindingAccepted(l, w.watch, record.Rule) {
		return record.Kept(), true
	}
	return record, true
}

// bestRollbackTarget returns the version that Bakewatch would go back to from the live one without doubt, or "".
func (l Ledger) bestRollbackTarget() string {
	t := target.Choose(l.listEarlierVersions(rules.Deployment{Version: l.expectedVersion(), OccurredAt: l.LiveSince}))
	if t.DoubtReason != "" && !l.isHealthy(t.Version) {
		return ""
	}
	return t.Version
}

// mayReturnTo reports whether nothing speaks against going back from d to the version.
func (l Ledger) mayReturnTo(version string, d rules.Deployment) bool {
	return version != "" && !rules.IsSameVersion(version, d.Version) && l.describeVersion(tenure{version: version}, d).IsFit()
}

// trustsPreviousVersion takes the cluster's word for a version that was never watched.
func (l Ledger) trustsPreviousVersion(d rules.Deployment) bool {
	return d.WasPreviousHealthy && !l.hasWatchedVersion(d.PreviousVersion) && l.mayReturnTo(d.PreviousVersion, d)
}
