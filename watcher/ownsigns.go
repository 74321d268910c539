package watcher

import (
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
)

// NoteTopicOwnSigns names counters of failures that have risen. No ruling depends on it.
const NoteTopicOwnSigns NoteTopic = "own-signs"

// newOwnSignsNote names each counter once.
func (l Lane) newOwnSignsNote(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || in.OwnSigns == nil || in.OwnSigns.WatchSeq != w.Seq {
		return Entry{}, false
	}
	e := Entry{Kind: EntryNoted, NoteTopic: NoteTopicOwnSigns}
	for _, s := range in.OwnSigns.Signs {
		isNamed := slices.ContainsFunc(w.OwnSigns, func(named ownsigns.Sign) bool { return named.Counter == s.Counter })
		if !isNamed && len(w.OwnSigns)+len(e.OwnSigns) < ownsigns.MaxSigns {
			e.OwnSigns = append(e.OwnSigns, s)
			e.Text = strings.TrimSpace(e.Text + " " + s.Text + " " + s.Ordinary)
		}
	}
	return e, len(e.OwnSigns) > 0
}

func applyOwnSignsNote(w *Watch, e Entry) { w.OwnSigns = slices.Concat(w.OwnSigns, e.OwnSigns) }
