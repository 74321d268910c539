package statuses

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/commitstatus"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxCommits limits the calls for one deployment. Its tools may name different commits, such as the manifests' and the code's.
const maxCommits = 3

// pipelineEventPrefix begins the IDs that the reading "gitlab" gives to the events of pipelines.
const pipelineEventPrefix = "gitlab-pipeline-"

// deployment is a watch, together with those that reopen it.
type deployment struct {
	watch               uint64 // that the verdict comes from
	version             string
	commits             []string
	verdict             verdict
	isRollback          bool
	isRollbackDecided   bool // in its latest watch
	isInShadow          bool
	isFromPipelineEvent bool // of GitLab
}

func (d *deployment) addCommit(commit string) (added []string) {
	commit = strings.ToLower(commit)
	if !commitstatus.IsHash(commit) || d.hasCommit(commit) || len(d.commits) == maxCommits {
		return nil
	}
	d.commits = append(d.commits, commit)
	return []string{commit}
}

func (d *deployment) hasCommit(commit string) bool {
	return slices.ContainsFunc(d.commits, func(own string) bool { return strings.HasPrefix(own, commit) || strings.HasPrefix(commit, own) })
}

// isRolledBackBy is false for a rollback, because going forward again looks the same.
func (d *deployment) isRolledBackBy(opened watcher.Entry) bool {
	isReplaced := opened.Deployment.PreviousVersion == d.version && opened.Deployment.Version != d.version
	return isReplaced && opened.IsRollbackDeployment && !d.isRollback
}

func (d *deployment) setVerdict(v verdict) (changed []string) {
	d.verdict = v
	return d.commits
}

// history is what a lane's entries say about its deployments. Its apply methods return the commits that have news.
type history struct {
	byWatch   map[uint64]*deployment
	last      *deployment
	openWatch uint64 // of last; 0: it has ended
}

// findNewest returns the deployment that a commit's status is about.
func (h *history) findNewest(commit string) *deployment {
	newest := &deployment{}
	for _, d := range h.byWatch {
		if d.hasCommit(commit) && d.watch > newest.watch {
			newest = d
		}
	}
	return newest
}

func (h *history) apply(e watcher.Entry) []string {
	switch {
	case e.MissingRequiredField() != "":
	case e.Kind == watcher.EntryWatchOpened:
		ended := h.applyEnd(e)
		return slices.Concat(ended, h.applyOpening(e))
	case e.Kind == watcher.EntryWatchClosed, e.Ledger != nil:
		return h.applyEnd(e)
	case deployed.IsAmendment(e.NoteTopic):
		return h.applyAmendment(e)
	case e.Kind == watcher.EntryNoted:
		return h.applyCorrection(e)
	case h.openWatch == 0 || e.WatchSeq != h.openWatch:
	case e.Kind == watcher.EntryRollbackDecided:
		h.last.isRollbackDecided = true
	case e.Kind == watcher.EntryStepReported:
		return h.applyStep(e)
	}
	return nil
}

// applyEnd takes the outcome from the ledger, since a watch with a damaged entry ends without an entry of its own.
func (h *history) applyEnd(e watcher.Entry) []string {
	d, watch := h.last, h.openWatch
	h.openWatch = 0
	if watch == 0 || watch != d.watch && !d.isRollbackDecided { // a reopened watch that only asked changes nothing
		return nil
	}
	d.watch = watch
	ended := findLastEnded(e)
	if ended.WatchSeq != watch {
		return d.setVerdict(undecided)
	}
	return d.setVerdict(cmp.Or(verdictsByOutcome[ended.Outcome], undecided))
}

func (h *history) applyOpening(e watcher.Entry) []string {
	before, d := h.last, h.byWatch[e.ReopensWatchSeq]
	if d == nil {
		d = &deployment{version: e.Deployment.Version, isRollback: e.IsRollbackDeployment}
		d.isInShadow, d.isFromPipelineEvent = serving.IsInShadow(e.Plan), strings.HasPrefix(e.Deployment.EventID, pipelineEventPrefix)
		d.addCommit(findDeployedCommit(e))
	}
	d.isRollbackDecided = false
	h.byWatch[e.Seq] = d
	h.last, h.openWatch = d, e.Seq
	if e.ReopensWatchSeq != 0 {
		return nil
	}
	d.watch, d.verdict = e.Seq, watching
	if before != nil && before.watch != 0 && before.isRolledBackBy(e) {
		return slices.Concat(before.setVerdict(verdictsByOutcome[watcher.OutcomeRolledBack]), d.commits)
	}
	return d.commits
}

// findDeployedCommit trusts a rollback only with the commit that its version first had. Its pipeline often names the
// bad commit, which must not pass that way.
func findDeployedCommit(opened watcher.Entry) string {
	d := opened.Deployment
	if !opened.IsRollbackDeployment {
		return d.Commit
	}
	past := listEnded(opened)
	first := slices.IndexFunc(past, func(p watcher.PastWatch) bool { return p.Version == d.Version })
	if first < 0 || !rules.IsSameVersion(past[first].Commit, d.Commit) {
		return ""
	}
	return d.Commit
}

// applyStep skips the steps after a decision, which are those of the rollback.
func (h *history) applyStep(e watcher.Entry) []string {
	d := h.last
	if e.RenamedFrom != "" {
		d.version = e.Deployment.Version
	}
	isOwn := e.Deployment.Version == d.version || e.IsCompanionEvent && len(d.commits) == 0
	if !isOwn || d.isRollback || d.isRollbackDecided || d.verdict != watching {
		return nil
	}
	return d.addCommit(e.Deployment.Commit)
}

// applyAmendment takes only a first commit after the watch. Another would get a verdict that it hasn't earned.
func (h *history) applyAmendment(e watcher.Entry) []string {
	d := h.byWatch[cmp.Or(e.NotedEndedWatchSeq, e.WatchSeq)]
	switch {
	case d == nil, d.isRollback, d.version != e.Deployment.Version:
		return nil
	case len(d.commits) > 0 && (d.verdict != watching || d.isRollbackDecided):
		return nil
	}
	return d.addCommit(e.Deployment.Commit)
}

// applyCorrection applies a note about a watch that has failed.
func (h *history) applyCorrection(e watcher.Entry) []string {
	d := h.byWatch[e.NotedEndedWatchSeq]
	switch {
	case d == nil || d.verdict.state != commitstatus.Failure:
	case e.NoteTopic == watcher.NoteTopicFalseAlarm:
		return d.setVerdict(falseAlarm)
	case e.NoteTopic == watcher.NoteTopicRollbackUndone:
		return d.setVerdict(verdictsByOutcome[watcher.OutcomeRollbackFailed])
	}
	return nil
}
