package gitops

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// configChanges is what a release changed that kept its image. Git is fixed when it has taken back or replaced all of
// them, because any one may be to blame.
type configChanges struct {
	Objects  []string `json:"objects"`            // the names of the workload and its ConfigMaps
	Restored []string `json:"restored,omitempty"` // see Rollback
	Changes  []change `json:"changes,omitempty"`
	// FirstSettings is a hash of what Git said about the objects when it was first read.
	FirstSettings string `json:"first,omitempty"`
	// HelmRelease is the one before the bad one: see helmReleaseID.
	HelmRelease  string    `json:"helm,omitempty"`
	BadCreatedAt time.Time `json:"created,omitzero"`
}

// change is a setting that the bad release set or removed.
type change struct {
	Path      []string `json:"path"`
	Value     string   `json:"value"` // a hash, since others may read the owner
	IsRemoval bool     `json:"removed,omitempty"`
	IsWeak    bool     `json:"weak,omitempty"`    // the value is too common to be recognized without its key
	Returning int      `json:"returns,omitempty"` // other settings that a revert gives this value
	Last      *match   `json:"seen,omitempty"`    // when Git last had the change; nil: it isn't visible
}

// match is how Git has a value.
type match struct {
	Depth  int `json:"depth"`  // keys at the end of the path that agree, at best; -1: Git hasn't the value
	Count  int `json:"count"`  // settings with the value: it doesn't fall if one only moves
	Hidden int `json:"hidden"` // references that Bakewatch can't follow: the value may have moved there
}

const maxChanges = 50 // they are stored in an annotation

var (
	generatedSuffix = regexp.MustCompile(`-[245-9bcdfghkmt]{10}$`)
	hidingKey       = regexp.MustCompile(`\b(valuesFrom|valueFiles|substituteFrom|replacements|(secret|configMap)(Key)?Ref)\b`)
	keySeparators   = strings.NewReplacer("_", "", "-", "")
)

func hashText(text string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(text))) }

// liveSettings returns those of a template and its ConfigMaps, by their path and value.
func liveSettings(t workload.Template, configMaps map[string]map[string]string) map[string]setting {
	all := slices.DeleteFunc(setting{}.flatten(map[string]any(t)), func(s setting) bool { return workload.IsDefault(s.key(0), s.value) })
	for name, data := range configMaps {
		for key, text := range data {
			all = append(all, setting{object: generatedSuffix.ReplaceAllString(name, "")}.below(key).flatten(text)...)
		}
	}
	byID := map[string]setting{}
	for _, s := range all {
		if configMaps[s.value] != nil { // its data says more than the hash in its name
			s.value = generatedSuffix.ReplaceAllString(s.value, "")
		}
		byID[fmt.Sprint(s)] = s
	}
	return byID
}

// findChanges compares two results of liveSettings.
func findChanges(bad, good map[string]setting) (changes []change) {
	isSet, returning, lost := map[string]bool{}, map[string]int{}, onlyIn(good, bad)
	for _, s := range lost {
		returning[s.value]++
	}
	for _, s := range onlyIn(bad, good) {
		isSet[fmt.Sprint(s.object, s.path)] = true
		isWeak := len(s.value) < 3 || s.value == "true" || s.value == "false"
		changes = append(changes, change{Path: s.path, Value: hashText(s.value), IsWeak: isWeak, Returning: returning[s.value]})
	}
	for _, s := range lost {
		if !isSet[fmt.Sprint(s.object, s.path)] {
			changes = append(changes, change{Path: s.path, Value: hashText(s.value), IsRemoval: true})
		}
	}
	// Checksums and version labels only follow from other changes.
	if causes := slices.DeleteFunc(slices.Clone(changes), func(c change) bool { return slices.Index(c.Path, "metadata") == 0 }); len(causes) > 0 {
		changes = causes
	}
	return changes[:min(len(changes), maxChanges)]
}

func onlyIn(these, others map[string]setting) (only []setting) {
	for _, id := range slices.Sorted(maps.Keys(these)) {
		if _, isShared := others[id]; !isShared {
			only = append(only, these[id])
		}
	}
	return only
}

// compareWithGit notes where the documents have each change. If it is unclear whether they are fixed, people decide.
func (c *configChanges) compareWithGit(documents []any) (isFixed, isUnclear bool) {
	byValue, hidden, lines := map[string][]setting{}, 0, []string(nil)
	for _, s := range settingsAbout(c.Objects, setting{}.flatten(documents)) {
		value := hashText(s.value)
		byValue[value], lines = append(byValue[value], s), append(lines, fmt.Sprint(s))
		if strings.Contains(s.value, "${") || slices.ContainsFunc(s.path, hidingKey.MatchString) {
			hidden++
		}
	}
	slices.Sort(lines)
	settings := hashText(fmt.Sprint(lines))
	if c.FirstSettings == "" {
		c.FirstSettings = settings
	}
	isFixed, isUnclear = len(c.Changes) > 0, len(c.Changes) == 0 || settings != c.FirstSettings
	for i := range c.Changes {
		change := &c.Changes[i]
		now := match{Depth: -1, Count: len(byValue[change.Value]), Hidden: hidden}
		for _, s := range byValue[change.Value] {
			now.Depth = max(now.Depth, countCommonKeys(s, setting{path: change.Path}))
		}
		if !change.isUndone(now) {
			if isFixed, change.Last = false, &now; !change.isVisible(now) {
				isUnclear, change.Last = true, nil
			}
		}
	}
	return isFixed, isUnclear
}

func (c change) isVisible(now match) bool {
	if c.IsRemoval {
		return now.Depth < len(c.Path)
	}
	return now.Depth > 0 || now.Depth == 0 && !c.IsWeak
}

func (c change) isUndone(now match) bool {
	if c.Last == nil || c.IsRemoval {
		return c.Last != nil && !c.isVisible(now)
	}
	return now.Depth < c.Last.Depth && now.Count < c.Last.Count+c.Returning && now.Hidden <= c.Last.Hidden
}

// countCommonKeys counts from the end. Helm's logLevel agrees with LOG_LEVEL.
func countCommonKeys(a, b setting) (n int) {
	for a.key(n) != "" && strings.EqualFold(keySeparators.Replace(a.key(n)), keySeparators.Replace(b.key(n))) {
		n++
	}
	return n
}
