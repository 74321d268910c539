package report

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/undo"
)

// maxHistoryBytes is enough for about 60,000 usual releases. Beyond it, the oldest are forgotten.
const maxHistoryBytes = 64 << 20

// History has the releases of a journal. The zero History is empty. What its methods return is only valid until it changes.
type History struct {
	lanes    map[rules.LaneID]*LaneHistory
	releases []*Release // oldest first
	beginsAt time.Time  // nothing is known about the time before
	bytes    int
	// overflowedAt is when the last release was deployed that maxHistoryBytes has dropped.
	overflowedAt time.Time
}

// LaneHistory is a lane with its releases.
type LaneHistory struct {
	*watcher.Lane
	Releases         []*Release // oldest first
	lastEntryAt      time.Time
	preparationSteps []preparationStep
	returns          undo.Lane
}

// AddEntry adds the journal's next entry. It skips watches whose `opened` entry the journal has dropped.
func (h *History) AddEntry(e watcher.Entry) {
	if !isUsable(e) {
		return
	}
	if h.lanes == nil {
		h.lanes, h.beginsAt = map[rules.LaneID]*LaneHistory{}, e.At
	}
	l := h.lanes[e.Lane]
	if l == nil && (e.Deployment != nil || e.Candidate != nil) {
		l = &LaneHistory{Lane: &watcher.Lane{ID: e.Lane}}
		h.lanes[e.Lane] = l
	}
	if l == nil || e.Seq <= l.LastEntrySeq {
		return
	}
	l.addEntry(e)
	r := l.NewestRelease()
	if r == nil {
		return
	}
	if r.WatchSeq == e.Seq {
		h.insertRelease(r)
	}
	h.countBytes(r)
	h.limitBytes()
}

func isUsable(e watcher.Entry) bool {
	return e.UnreadableReason == "" && e.MissingRequiredField() == ""
}

// insertRelease keeps the order, although one lane may be read after another.
func (h *History) insertRelease(r *Release) {
	i := sort.Search(len(h.releases), func(i int) bool { return h.releases[i].WatchSeq > r.WatchSeq })
	h.releases = slices.Insert(h.releases, i, r)
}

func (h *History) countBytes(r *Release) {
	size := r.estimateBytes()
	h.bytes, r.countedBytes = h.bytes+size-r.countedBytes, size
}

func (h *History) limitBytes() {
	for h.bytes > maxHistoryBytes {
		h.forgetOldestRelease()
		h.overflowedAt = h.beginsAt
	}
}

// ForgetBefore drops older releases, and lanes without a newer entry.
func (h *History) ForgetBefore(t time.Time) {
	for len(h.releases) > 0 && h.releases[0].DeployedAt.Before(t) {
		h.forgetOldestRelease()
	}
	maps.DeleteFunc(h.lanes, func(_ rules.LaneID, l *LaneHistory) bool { return len(l.Releases) == 0 && l.lastEntryAt.Before(t) })
}

func (h *History) forgetOldestRelease() {
	r := h.releases[0]
	l := h.lanes[r.Lane]
	h.releases[0], l.Releases[0] = nil, nil
	h.releases, l.Releases = h.releases[1:], l.Releases[1:]
	h.bytes, h.beginsAt = h.bytes-r.countedBytes, r.DeployedAt
}

func (r *Release) estimateBytes() int {
	const ofRelease, ofItem = 900, 64
	size := ofRelease + len(r.Symptom) + len(r.UncountedBreach) + len(r.KeptBy) + len(r.Change.Notes) + len(r.Change.Artifact)
	c := r.Change
	size += len(c.Goal) + len(c.Owner) + r.incident.estimateBytes()
	for _, text := range slices.Concat(c.Authors, c.KnownIssues, c.Risks, c.Changes, slices.Collect(maps.Values(c.Links)), slices.Collect(maps.Values(c.InstructionsByAudience))) {
		size += ofItem + len(text)
	}
	if r.Preparation != nil {
		size += r.Preparation.estimatedBytes
	}
	for _, d := range r.Decisions {
		size += ofItem + len(d.Text)
	}
	for _, m := range r.Measurements {
		size += ofItem + len(m.Text)
	}
	return size
}

// ListLanes returns the lanes of a service, or all if it is empty. They are sorted by service, with production first and
// feature flags last.
func (h *History) ListLanes(service string) (lanes []*LaneHistory) {
	for id, l := range h.lanes {
		if service == "" || id.Service == service {
			lanes = append(lanes, l)
		}
	}
	slices.SortFunc(lanes, func(a, b *LaneHistory) int {
		return cmp.Or(cmp.Compare(a.ID.Service, b.ID.Service), cmp.Compare(a.ID.FeatureFlag, b.ID.FeatureFlag), compareEnvironments(a.ID.Environment, b.ID.Environment))
	})
	return lanes
}

// SumDegradedTime returns how long the lane's releases since a time have degraded it. That is unknown if rules could judge none.
func (h *History) SumDegradedTime(lane rules.LaneID, since time.Time) (sum time.Duration, isKnown bool) {
	if l := h.lanes[lane]; l != nil {
		for _, r := range l.Releases {
			if !r.DeployedAt.Before(since) && r.isDisruptionKnown() {
				sum, isKnown = sum+time.Duration(r.DegradedFor), true
			}
		}
	}
	return sum, isKnown
}

// FindRelease returns the release with this watch number or else the newest with this event ID, or nil.
func (h *History) FindRelease(id string) *Release {
	seq, _ := strconv.ParseUint(id, 10, 64) // no watch has the number 0
	if r := findByWatchSeq(h.releases, seq); r != nil {
		return r
	}
	return findNewest(h.releases, func(r *Release) bool { return r.EventID == id || seq != 0 && r.ReopenedAsWatchSeq == seq })
}

// NewestRelease returns nil if the lane has no release.
func (l *LaneHistory) NewestRelease() *Release {
	if len(l.Releases) == 0 {
		return nil
	}
	return l.Releases[len(l.Releases)-1]
}

func findNewest(releases []*Release, matches func(*Release) bool) *Release {
	for _, r := range slices.Backward(releases) {
		if matches(r) {
			return r
		}
	}
	return nil
}

func findByWatchSeq(releases []*Release, seq uint64) *Release {
	i, found := slices.BinarySearchFunc(releases, seq, func(r *Release, seq uint64) int { return cmp.Compare(r.WatchSeq, seq) })
	if !found {
		return nil
	}
	return releases[i]
}
