package pagers

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/paging"
)

// rollbackKey is that of the alert which a rollback opens.
const rollbackKey = "rollback"

// incident has the alerts that one pager has open about one subject, and those whose end it has yet to get. It is stored.
type incident struct {
	Channel string `json:"channel"`
	Subject string `json:"subject"`
	// Seq is the last entry that has changed it. A page that is tried again after that is out of date.
	Seq       uint64    `json:"seq"`
	ChangedAt time.Time `json:"changed"`
	Alerts    []*alert  `json:"alerts,omitempty"`
}

type alert struct {
	paging.Alert
	OpenedBy uint64   `json:"opened_by"`
	Problems []string `json:"problems,omitempty"`

	// These are of its last news.
	Message        actions.Message `json:"message"`
	PlanLinkLabels []string        `json:"plan_links,omitempty"`
	DeliveryKey    string          `json:"delivery"`

	IsSent bool `json:"sent,omitempty"`
	// Receipt is empty until the pager has confirmed anything about it.
	Receipt string `json:"receipt,omitempty"`
}

func (a *alert) isOpen() bool { return a.Step != paging.Resolve && a.Step != paging.Record }

func (a *alert) tell(step paging.Step, n News) {
	a.Step, a.IsSent = step, false
	a.Message, a.PlanLinkLabels, a.DeliveryKey = n.Message, n.Message.PlanLinkLabels, n.Key
	a.Message.Plot, a.Message.SupersededWatch = nil, nil
}

// apply reports whether the news has changed anything. It does no harm twice.
func (in *incident) apply(n News, to Pager) bool {
	isNew := n.Seq == 0 || n.Seq > in.Seq
	var hasChanged bool
	switch m := n.Message; {
	case m.SupersededWatch != nil:
		hasChanged = in.resolve(n, func(a *alert) bool { return a.Message.Watch == m.SupersededWatch.WatchID })
	case m.IncidentState == actions.AttentionResolved:
		hasChanged = in.resolve(n, func(a *alert) bool { return a.Message.Watch == m.Watch || n.isAllWell })
	case !isNew:
	case m.IncidentState == actions.AttentionNotNeeded:
		hasChanged = in.beginRollback(n, to)
	case m.IncidentState == actions.AttentionAcknowledged:
		hasChanged = in.acknowledge(n)
	default:
		hasChanged = n.endsWatch && in.resolve(n, func(a *alert) bool { return a.Key == rollbackKey })
		if n.IsAddressed && in.page(n, to) {
			hasChanged = true
		}
	}
	if hasChanged {
		in.Seq, in.ChangedAt = max(in.Seq, n.Seq), n.Message.At
	}
	return hasChanged
}

func (in *incident) listOpen(watch string) []*alert {
	return slices.DeleteFunc(slices.Clone(in.Alerts), func(a *alert) bool { return !a.isOpen() || a.Message.Watch != watch })
}

// page opens an alert for a problem that none has told of. Other news goes to the alert that it is about.
func (in *incident) page(n News, to Pager) bool {
	open := in.listOpen(n.Message.Watch)
	for _, a := range slices.Backward(open) {
		isAboutIt := len(n.problems) == 0 || slices.Contains(a.Problems, n.problems[0])
		isLoudEnough := a.Severity == paging.Critical || n.severity() != paging.Critical
		if !isAboutIt || !isLoudEnough || a.Key == rollbackKey {
			continue
		}
		if a.Receipt == "" {
			a.tell(paging.Open, n)
		} else {
			a.tell(paging.Update, n)
		}
		return true
	}
	if n.severity() == paging.Info && n.Message.Audience == actions.AudiencePage { // the end of what never paged
		return false
	}
	key := ""
	if slices.ContainsFunc(open, func(a *alert) bool { return a.Key == "" }) {
		key = fmt.Sprint(n.Seq)
	}
	in.open(n, to, key, n.severity())
	return true
}

func (in *incident) open(n News, to Pager, key string, severity paging.Severity) {
	a := &alert{OpenedBy: n.Seq, Problems: n.problems}
	a.Key, a.Severity, a.Since, a.Namespace = key, severity, n.Message.At, n.namespace
	a.HasTwin = slices.ContainsFunc(in.listOpen(n.Message.Watch), func(other *alert) bool { return other.Severity == severity })
	a.tell(paging.Open, n)
	a.Labels = to.LabelsOf(a.toMessage())
	in.Alerts = append(in.Alerts, a)
}

// beginRollback ends the alerts that need a person, and leaves at most one that waits for the recovery.
func (in *incident) beginRollback(n News, to Pager) bool {
	open := in.listOpen(n.Message.Watch)
	isCritical := n.isOutage && to.AlertsOnRollback
	if !isCritical {
		in.resolve(n, func(a *alert) bool { return a.Message.Watch == n.Message.Watch })
	}
	hasCritical := slices.ContainsFunc(open, func(a *alert) bool { return a.Severity == paging.Critical })
	switch {
	case n.IsAddressed && isCritical && !hasCritical:
		in.open(n, to, rollbackKey, paging.Critical)
	case n.IsAddressed && to.AlertsOnRollback && !isCritical:
		in.open(n, to, rollbackKey, paging.Warning)
	case n.IsListed, len(open) > 0:
		record := &alert{OpenedBy: n.Seq}
		record.tell(paging.Record, n)
		in.Alerts = append(in.Alerts, record)
	default:
		return false
	}
	return true
}

func (in *incident) acknowledge(n News) (hasChanged bool) {
	for _, a := range in.listOpen(n.Message.Watch) {
		if a.IsSent {
			a.Step, a.IsSent, hasChanged = paging.Acknowledge, false, true
		}
	}
	return hasChanged
}

// resolve leaves alerts alone that were opened after the news.
func (in *incident) resolve(n News, isOver func(*alert) bool) (hasChanged bool) {
	for _, a := range in.Alerts {
		if !a.isOpen() || !isOver(a) || a.OpenedBy > n.Seq {
			continue
		}
		if a.Key == rollbackKey && a.Receipt == "" { // the pager was down, and must still show the rollback
			record := *a
			record.Step = paging.Record
			in.Alerts = append(in.Alerts, &record)
		}
		end := n
		end.Message.Watch = a.Message.Watch
		a.tell(paging.Resolve, end)
		hasChanged = true
	}
	return hasChanged
}

func (a *alert) toMessage() actions.Message {
	m := a.Message
	m.Alert, m.PlanLinkLabels = a.Alert, a.PlanLinkLabels
	return m
}
