package watcher

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/callers"
)

// newCallersNote tells of each caller once. That its trouble has ended is only journaled.
func newCallersNote(l Lane, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || in.Callers == nil || in.Callers.WatchSeq != w.Seq {
		return Entry{}, false
	}
	e := Entry{Kind: EntryNoted, NoteTopic: callers.Topic}
	var news []callers.Finding
	for _, f := range in.Callers.Findings {
		i := slices.IndexFunc(w.Callers, func(noted callers.Finding) bool { return noted.Caller == f.Caller })
		if i < 0 || !w.Callers[i].EndedAt.Equal(f.EndedAt) {
			e.Callers = append(e.Callers, f)
		}
		if i < 0 && !slices.Contains(in.Callers.Told, f.Caller) {
			news = append(news, f)
		}
	}
	e.Text = callers.Describe(news)
	return e, len(e.Callers) > 0
}

func applyCallersNote(w *Watch, e Entry) { w.Callers = callers.Merge(w.Callers, e.Callers) }
