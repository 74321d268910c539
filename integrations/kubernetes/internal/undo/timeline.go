package undo

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// Timeline says when a workload got which template, oldest first.
type Timeline []Arrival

// Arrival is a change of the template.
type Arrival struct {
	At       time.Time
	Template workload.Template
}

// Timeline merges what the revisions show with what was observed. A revision only dates its template's first time.
func (h *History) Timeline(w workload.Workload, revisions []workload.Revision) (t Timeline) {
	current := w.Template()
	for _, r := range slices.Backward(revisions) {
		t = append(t, Arrival{r.GetCreationTimestamp().UTC(), r.Template})
		hash := r.Template.Hash()
		for _, observed := range h.Releases {
			if observed.Configuration == hash && !observed.Since.IsZero() {
				t = append(t, Arrival{observed.Since, r.Template})
			}
		}
		if w.IsCurrent(r) {
			current = r.Template // a webhook may have changed the copy
		}
	}
	_, changedAt := w.LastTemplateChange()
	t = append(t, Arrival{changedAt.UTC(), current})
	slices.SortStableFunc(t, func(a, b Arrival) int { return a.At.Compare(b.At) })
	return slices.CompactFunc(t, func(a, b Arrival) bool { return a.Template.Hash() == b.Template.Hash() })
}

// Last returns the arrival of the current template.
func (t Timeline) Last() Arrival { return t[len(t)-1] }

// At returns the template at that time, or nil if it is unknown.
func (t Timeline) At(at time.Time) workload.Template {
	for _, a := range slices.Backward(t) {
		if !a.At.After(at) {
			return a.Template
		}
	}
	return nil
}

// LeftAt returns when the template was last replaced, or zero.
func (t Timeline) LeftAt(hash string) time.Time {
	for i := len(t) - 1; i > 0; i-- {
		if t[i-1].Template.Hash() == hash {
			return t[i].At
		}
	}
	return time.Time{}
}
