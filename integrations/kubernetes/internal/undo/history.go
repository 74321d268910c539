package undo

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

const (
	maxReleases     = 10
	maxHistoryBytes = 3 * MaxRevisionBytes // fits into a message of NATS
	// A release writes its ConfigMaps this long before or after its workload, at most.
	maxLead = time.Minute
	maxLag  = 5 * time.Second
)

// History says with which ConfigMaps the last releases of a workload ran. It is stored.
type History struct {
	Releases []release             `json:"releases"` // oldest first; a template that comes back is listed again
	Copies   map[string]*ConfigMap `json:"copies"`   // by hash
	// Contents are those of the current template's ConfigMaps, by name.
	Contents map[string]Contents `json:"contents,omitempty"`
}

type release struct {
	Configuration string         `json:"configuration"` // the template's hash
	Deployed      write          `json:"deployed"`
	Since         time.Time      `json:"since,omitzero"` // at the latest
	Uses          map[string]use `json:"uses"`           // by name

	Labels map[string]string `json:"labels,omitempty"` // see VersionMetadata
}

type write struct {
	By string    `json:"by"` // a field manager
	At time.Time `json:"at"`
}

// use holds the hashes that one ConfigMap had during a release.
type use struct {
	Found   string `json:"found"`             // before the release
	Brought string `json:"brought,omitempty"` // after the release's own edit
	Last    string `json:"last"`
	// The last edit may turn out to be part of the next release.
	BeforeEdit string `json:"before_edit,omitempty"`
	Edit       write  `json:"edit,omitzero"`
}

// isPartOf wants one tool to have made both writes, unless the workload's tool writes only one object at a time.
func (edit write) isPartOf(deployed write) bool {
	lead := deployed.At.Sub(edit.At)
	writesOneObject := deployed.By == "kubectl-set" || deployed.By == "kubectl-patch"
	isPrepared := lead >= 0 && writesOneObject && edit.By != workload.FieldManager // a rollback prepares no release
	return edit.By != "" && (edit.By == deployed.By || isPrepared) && -maxLag <= lead && lead <= maxLead
}

// Observe adds the present state of a workload, and of those of its ConfigMaps that exist.
func (h *History) Observe(w workload.Workload, configMaps []*ConfigMap, now time.Time) {
	var last release
	if len(h.Releases) > 0 {
		last = h.Releases[len(h.Releases)-1]
	}
	for _, c := range configMaps {
		if u, isUsed := last.Uses[c.Name]; isUsed && u.Last != c.Hash() {
			last.Uses[c.Name] = u.withEdit(c.Hash(), c.findEdit(h.Copies[u.Last], now), last.Deployed)
		}
	}
	current := last
	if configuration := w.Template().Hash(); last.Configuration != configuration || last.Uses == nil {
		current = release{Configuration: configuration, Uses: map[string]use{}}
		_, current.Since = w.LastTemplateChange()
		if len(h.Releases) > 0 { // the first has no way back, so it claims no edit
			current.Deployed.By, current.Deployed.At = w.LastTemplateChange()
		}
		h.Releases = append(h.Releases[max(0, len(h.Releases)+1-maxReleases):], current)
	}
	h.Releases[len(h.Releases)-1].Labels = VersionMetadata(w.GetLabels())
	isNeeded := w.Template().ConfigMaps()
	for _, c := range configMaps {
		isNeeded[c.Name] = true
		if _, isKnown := current.Uses[c.Name]; !isKnown {
			current.beginUse(c, last)
		}
	}
	maps.DeleteFunc(current.Uses, func(name string, _ use) bool { return !isNeeded[name] }) // it runs without an optional one now
	h.observeContents(w.Template().ConfigMaps(), configMaps, now)
	h.keepCopies(configMaps)
}

func (u use) withEdit(hash string, edit, deployed write) use {
	if u.Brought == "" && u.BeforeEdit == "" && edit.By == deployed.By && edit.isPartOf(deployed) {
		u.Brought = hash
	}
	u.BeforeEdit, u.Last, u.Edit = u.Last, hash, edit
	return u
}

// beginUse takes the last edit away from the release before, if it is part of this one.
func (r release) beginUse(c *ConfigMap, before release) {
	u, hash := before.Uses[c.Name], c.Hash()
	isTaken := u.Brought == hash && r.Deployed.At.Sub(u.Edit.At) > maxLag
	if isTaken || !u.Edit.isPartOf(r.Deployed) {
		r.Uses[c.Name] = use{Found: hash, Last: hash}
		return
	}
	if u.Brought == hash {
		u.Brought = ""
	}
	r.Uses[c.Name] = use{Found: u.BeforeEdit, Brought: hash, Last: hash}
	before.Uses[c.Name] = use{Found: u.Found, Brought: u.Brought, Last: u.BeforeEdit}
}

func (h *History) keepCopies(present []*ConfigMap) {
	all, tooLarge := map[string]*ConfigMap{}, ListTooLarge(present)
	maps.Copy(all, h.Copies)
	for _, c := range present {
		isHalfRestored := all[c.Hash()] != nil && !listTaken(parseOwners(c.ManagedFields)).Empty() // only the copy knows its owners
		if !isHalfRestored && !slices.Contains(tooLarge, c.Name) {
			all[c.Hash()] = c.copyToCreate()
		}
	}
	var toRestore, toCompare []string
	for i, r := range slices.Backward(h.Releases) {
		for _, name := range slices.Sorted(maps.Keys(r.Uses)) {
			u := r.Uses[name]
			toRestore, toCompare = append(toRestore, u.Last), append(toCompare, cmp.Or(u.Brought, u.Found))
			if i == len(h.Releases)-1 {
				toRestore = append(toRestore, u.BeforeEdit)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(h.Contents)) { // a restart may apply any of their edits
		for _, c := range slices.Backward(h.Contents[name]) {
			toCompare = append(toCompare, c.Hash)
		}
	}
	h.Copies = map[string]*ConfigMap{}
	room := maxHistoryBytes
	for _, hash := range slices.Concat(toRestore, toCompare) {
		if c := all[hash]; c != nil && h.Copies[hash] == nil && c.size() <= room {
			h.Copies[hash], room = c, room-c.size()
		}
	}
}

// Past is what a rollback must know of one ConfigMap. Each copy may be nil.
type Past struct {
	First, Last *ConfigMap // what the target began and ended with
	// Brought is the hash of what the bad release made of Last, if it edited that.
	Brought string
}

// Find looks at the target's last time before the bad template, so its answer is the same after the rollback.
func (h *History) Find(name string, target, bad workload.Template) Past {
	return h.FindByHash(name, target.Hash(), bad.Hash())
}

// FindByHash is Find for the hashes of two templates.
func (h *History) FindByHash(name, target, bad string) Past {
	earlier, badUse := findLastUse(h.Releases, bad, name)
	_, u := findLastUse(earlier, target, name)
	past := Past{First: h.Copies[cmp.Or(u.Brought, u.Found)], Last: h.Copies[u.Last]}
	if badUse.Found == u.Last {
		past.Brought = badUse.Brought
	}
	return past
}

// findLastUse also returns the releases up to the template's last, or all if it has none.
func findLastUse(releases []release, configuration, name string) ([]release, use) {
	for i, r := range slices.Backward(releases) {
		if r.Configuration == configuration {
			return releases[:i+1], r.Uses[name]
		}
	}
	return releases, use{}
}
