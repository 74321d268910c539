package undo

import (
	"cmp"
	"slices"
	"time"
)

// maxContents of one ConfigMap are remembered: enough for someone who tries several edits before a restart.
const maxContents = 10

// Content is one state of a ConfigMap.
type Content struct {
	Hash  string    `json:"hash,omitempty"` // empty: it didn't exist
	Since time.Time `json:"since,omitzero"`
}

// Contents are the last states of a ConfigMap, oldest first.
type Contents []Content

// IndexAt returns which one a container read that started then, or -1 if that is unknown.
func (all Contents) IndexAt(at time.Time) int {
	for i, c := range slices.Backward(all) {
		if !c.Since.After(at) {
			return i
		}
	}
	return -1
}

// FindByName returns nil if there is no such ConfigMap.
func FindByName(all []*ConfigMap, name string) *ConfigMap {
	i := slices.IndexFunc(all, func(c *ConfigMap) bool { return c.Name == name })
	if i < 0 {
		return nil
	}
	return all[i]
}

// observeContents comes before the copies are renewed. It forgets the ConfigMaps that aren't among the names.
func (h *History) observeContents(names map[string]bool, present []*ConfigMap, now time.Time) {
	known := h.Contents
	h.Contents = map[string]Contents{}
	for name := range names {
		h.Contents[name] = h.extend(known[name], FindByName(present, name), now)
	}
}

// extend adds the live content if it is new. live is nil if the ConfigMap doesn't exist.
func (h *History) extend(all Contents, live *ConfigMap, now time.Time) Contents {
	var next Content
	if live != nil {
		next = Content{live.Hash(), live.findLastWrite()}
	}
	if len(all) == 0 {
		return Contents{next}
	}
	last := all[len(all)-1]
	if last.Hash == next.Hash {
		return all
	}
	if live != nil {
		next.Since = cmp.Or(live.findEdit(h.Copies[last.Hash], now).At, next.Since)
	}
	if !next.Since.After(last.Since) { // the write has left no time
		next.Since = now
	}
	return append(all[max(0, len(all)+1-maxContents):], next)
}

// IsWrittenBy reports whether a field manager owns a part of the content.
func (c *ConfigMap) IsWrittenBy(manager string) bool {
	return slices.ContainsFunc(parseOwners(c.ManagedFields), func(o owner) bool { return o.Manager == manager && o.ownsContent() })
}

func (o owner) ownsContent() bool { return o.ownsPartOf("data") || o.ownsPartOf("binaryData") }

// findLastWrite returns the latest time at which the content can have changed, unless keys were only removed.
func (c *ConfigMap) findLastWrite() time.Time {
	at := c.CreationTimestamp.UTC()
	for _, o := range parseOwners(c.ManagedFields) {
		if o.ownsContent() && o.wroteAt().After(at) {
			at = o.wroteAt()
		}
	}
	return at
}
