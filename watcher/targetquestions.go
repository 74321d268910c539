package watcher

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

const (
	// maxTargetQuestions bound the queries of one deployment. Each earlier one has asked about its own predecessors.
	maxTargetQuestions = 3
	// evaluationsUntilOutdated are two minutes at the default interval.
	evaluationsUntilOutdated = 8
)

// ListTargetQuestions returns what the metrics should tell about the versions that a rollback of the open watch may go
// to or skip, because they served on after their watches.
func ListTargetQuestions(l Lane) (questions []target.Question) {
	w := l.OpenWatch
	if !w.mayChangeTarget() {
		return nil
	}
	ledger := l.Ledger.withOldWatchesRecorded()
	tenures := ledger.listTenures(w.Deployment)
	for i, t := range tenures {
		record, hasRecord := ledger.recordOf(t)
		_, isJournaled := l.Ledger.recordOf(t)
		q := target.Question{Version: t.version, Record: record, From: t.from, Until: t.until, ReplacedAt: t.until, Accepted: ledger.acceptedLevels(w.Deployment, w.Plan)}
		if !versionname.HasSettings(t.version) {
			q.Label = ledger.VersionLabels.labelOf(t.version)
		}
		past, _ := ledger.lastWatchOf(t.version)
		if !hasRecord && past.Outcome == OutcomePassed && !t.from.IsZero() {
			q.Record = target.Record{DeployedAt: past.startedAt(), At: past.ClosedAt, HadPassed: true, IsFixed: ledger.isNamedAsFixed(t.version, w.Deployment)}
		}
		if !hasRecord && ledger.wasOnlySeen(t) {
			q.Record = target.Record{DeployedAt: t.from}
		}
		q.NeedsOnlyGlance = q.Record.HadPassed && past.Changes.DescribeLater() == "" && !ledger.isNamedAsFixed(t.version, w.Deployment)
		q.UsualFrom, q.UsualUntil = ledger.findUsualTime(q.Record.DeployedAt, tenures[i+1:])
		if i > 0 || isFullyLiveStep(cmp.Or(w.SeenDeploymentEvents...).Step) {
			q.Until = q.Until.Add(-evaluationsUntilOutdated * time.Duration(w.Plan.EvaluationInterval)) // its successor may have run by then
		}
		q.IsAnswered = q.Record == (target.Record{}) || ledger.isSuspect(t.version) || !mayBeOutdated(q, w.Plan)
		if i > 0 && ledger.wasOnlySeen(tenures[i-1]) && q.Record.Harm != "" { // the good minutes of a fix by hand may lie in its time
			q.IsAnswered = true
		}
		if !q.IsAnswered || hasRecord && !isJournaled {
			questions = append(questions, q)
		}
		if (q.IsAnswered || q.Record.HadPassed) && ledger.describeVersion(t, w.Deployment).IsFit() || len(questions) == maxTargetQuestions {
			break
		}
	}
	return questions
}

// wasOnlySeen is true for a version that a witness saw serve, and that nothing has measured with a watch or a search.
func (l Ledger) wasOnlySeen(t tenure) bool {
	isSighting := t.knownBy == history.Executor || t.knownBy == history.Label
	return isSighting && !t.from.IsZero() && !l.hasWatchedVersion(t.version) && !l.isHealthy(t.version)
}

func mayBeOutdated(q target.Question, plan *rules.Plan) bool {
	r := q.Record
	spec, _ := plan.FindRule(r.Rule)
	if r.IsPartial || r.HadPassed && r.Harm != "" || r.NeverStarted && r.Harm == "" || r.Rule != "" && !target.IsReadable(plan, spec) {
		return false
	}
	followsHarm := q.UsualUntil.Before(r.DeployedAt) && r.Harm == "" && !r.HadPassed // its rules may have taken that for usual
	since := slices.MaxFunc([]time.Time{r.At, q.From}, time.Time.Compare)
	return followsHarm || q.Until.Sub(since) > evaluationsUntilOutdated*time.Duration(plan.EvaluationInterval)
}

// findUsualTime leaves out the harm of the versions just before. What people have kept is usual from then on.
func (l Ledger) findUsualTime(deployedAt time.Time, earlier []tenure) (from, until time.Time) {
	until = deployedAt
	for _, t := range earlier {
		switch record, _ := l.recordOf(t); {
		case t.from.IsZero() || t.from.After(until):
		case record.IsKept && record.Harm == "":
			return t.from, until
		case record.Harm != "" && !t.until.Before(until):
			until = t.from
		case record.IsUnhealthy() && !t.until.Before(until):
			until = record.Last.From
		}
	}
	return time.Time{}, until
}

// newRecordsNote journals the answers to those questions, and the target that follows. It changes no target that has votes.
func newRecordsNote(l Lane, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if len(in.ServedVersions) == 0 || !w.mayChangeTarget() || len(votesOnQuestion(w.Question)) > 0 {
		return Entry{}, false
	}
	ledger, records, d := l.Ledger, map[string]target.Record{}, w.Deployment
	for _, served := range in.ServedVersions {
		row := ledger.findRowToRecord(served.Name)
		if served.Record == nil || row.Version == "" {
			continue
		}
		known, record := cmp.Or(row.Record, &target.Record{}), *served.Record
		record.IsFixed = known.IsFixed || ledger.isNamedAsFixed(served.Name, w.Deployment)
		if !known.IsSameAs(record) {
			records[served.Name] = record
			ledger = ledger.withRecord(served.Name, record)
		}
	}
	successor := l.nameSuccessor(records[ledger.predecessor()])
	if successor != "" {
		ledger, d = ledger.withPredecessor(successor), l.withPredecessor(d, successor)
	}
	chosen := ledger.chooseRollbackTarget(d, *w.Plan, ServedVersion{})
	text := cmp.Or(chosen.MissingReason, "The rollback target is "+chosen.Version+".")
	if record := records[chosen.Version]; record.Last.IsOpen() {
		text += " It was degraded itself when it served last: " + record.Last.String()
	}
	e := Entry{Kind: EntryNoted, NoteTopic: NoteTopicTargetFound, FoundTarget: &chosen, Records: records, Predecessor: successor}
	e.Text = strings.TrimSpace(text + " " + chosen.Remark)
	return e, len(records) > 0
}

// nameSuccessor returns the version that took the place of the record's without an event, or "". It may be the watched one.
func (l Lane) nameSuccessor(r target.Record) string {
	name := l.AnnouncedName(r.GaveWayTo)
	if !rules.IsValidName(name) || versionname.MayMean(name, l.OpenWatch.Deployment.Version) {
		return ""
	}
	return name
}
