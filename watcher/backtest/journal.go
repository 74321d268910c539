package backtest

import (
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/undo"
)

// JournalReader collects the deployments of a journal. The zero value is ready to use.
type JournalReader struct {
	Deployments []Deployment

	indexByWatch  map[uint64]int
	lanes         map[rules.LaneID]undo.Lane
	isRollingBack map[uint64]bool // by watch
}

// AddEntry adds the journal's next entry. Bakewatch's own rollbacks count like those of people.
func (j *JournalReader) AddEntry(e watcher.Entry) {
	if j.indexByWatch == nil {
		j.indexByWatch, j.lanes, j.isRollingBack = map[uint64]int{}, map[rules.LaneID]undo.Lane{}, map[uint64]bool{}
	}
	if e.MissingRequiredField() != "" {
		return
	}
	lane := j.lanes[e.Lane]
	back := lane.AddEntry(e)
	j.lanes[e.Lane] = lane
	if e.ReopensWatchSeq != 0 { // nothing was deployed or cancelled
		if i, isKnown := j.indexByWatch[e.ReopensWatchSeq]; isKnown {
			j.indexByWatch[e.EffectiveWatchSeq()] = i
		}
		return
	}
	if e.Kind == watcher.EntryWatchOpened || e.NoteTopic == watcher.NoteTopicNoPlan {
		j.addDeployment(e)
	} else if i, isKnown := j.indexByWatch[e.NotedEndedWatchSeq]; isKnown && e.NoteTopic == watcher.NoteTopicFalseAlarm {
		j.Deployments[i].MarkedBad = new(false)
	} else if i, isKnown := j.indexByWatch[e.WatchSeq]; isKnown {
		j.addEntryOfWatch(&j.Deployments[i], e, back)
	}
	markReturn(back, func(seq uint64) *Deployment { return &j.Deployments[j.indexByWatch[seq]] })
}

func (j *JournalReader) addDeployment(e watcher.Entry) {
	d := Deployment{Event: *e.Deployment, LastPassedVersion: e.Deployment.PreviousVersion, isFromJournal: true}
	if e.Ledger != nil {
		d.LastPassedVersion = ""
	}
	if w := watcher.RebuildLane(e.Lane, []watcher.Entry{e}).OpenWatch; w != nil {
		d.setTarget(w.RollbackTarget)
	}
	if d.Event.OccurredAt.IsZero() {
		d.Event.OccurredAt = e.At
	}
	j.indexByWatch[e.Seq] = len(j.Deployments)
	j.Deployments = append(j.Deployments, d)
}

func (j *JournalReader) addEntryOfWatch(d *Deployment, e watcher.Entry, back undo.Return) {
	later := d.Event
	switch {
	case e.FoundTarget != nil:
		d.setTarget(*e.FoundTarget)
		return
	case e.Kind == watcher.EntryStepReported && !j.isRollingBack[e.WatchSeq]:
		later = *e.Deployment
		if e.RenamedFrom != "" { // the metrics, and later rollbacks, have the new name
			d.Event.Version, d.LaterEvents = later.Version, nil
		}
	case e.Kind == watcher.EntryWatchClosed && e.Outcome == watcher.OutcomeCancelled:
		later.Step = rules.DeploymentCancelled
	case e.Kind == watcher.EntryRollbackIntended && !e.RollbackIntent.RunsFallbackInsteadOfRollback:
		j.isRollingBack[e.WatchSeq] = true
		return
	case back.ByBakewatch:
		later.Step, later.Version, later.PreviousVersion, later.OccurredAt = rules.DeploymentRolledBackToVersion, back.To, d.Event.Version, e.At
		j.Deployments = append(j.Deployments, Deployment{Event: later, isFromJournal: true})
		return
	default:
		return
	}
	later.OccurredAt = e.At
	d.LaterEvents = append(d.LaterEvents, later)
}

// setTarget lets a replay that begins with this deployment go back to where the daemon would have gone by itself.
func (d *Deployment) setTarget(t authority.RollbackTarget) {
	if t.Version != "" && t.DoubtReason == "" {
		d.LastPassedVersion = t.Version
	}
}
