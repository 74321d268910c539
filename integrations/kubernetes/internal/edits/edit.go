package edits

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxEditAge is how long before a restart an edit counts as its purpose. People may rely on an older one.
	maxEditAge = 15 * time.Minute
	// maxLag is how much later than the template an edit of the same command can be dated.
	maxLag = 5 * time.Second
	// fileDelay is how often the kubelet updates the files of a pod by default.
	fileDelay = time.Minute
	// maxKeys of an edit are stored, which is more than a message names.
	maxKeys = 10

	unknownHash = "?"
)

// Edit is a change of a ConfigMap that new pods read, and old ones didn't. It has no value, so people may see all of it.
type Edit struct {
	Name string   `json:"name"`
	Keys []string `json:"keys,omitempty"`
	// From and To are hashes, and empty where the ConfigMap didn't exist.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// These continue "because". With a Doubt, only a person can have the edit undone. With an Obstacle, no one can.
	Doubt    string `json:"doubt,omitempty"`
	Obstacle string `json:"obstacle,omitempty"`
}

// FindEdit returns the first edit of a ConfigMap.
func FindEdit(all []Edit, configMap string) (Edit, bool) {
	i := slices.IndexFunc(all, func(e Edit) bool { return e.Name == configMap })
	if i < 0 {
		return Edit{}, false
	}
	return all[i], true
}

// IsUndoneIn takes a content's hash. If the old content is unknown, any other than the edit's counts.
func (e Edit) IsUndoneIn(hash string) bool {
	if e.From == unknownHash {
		return hash != e.To
	}
	return hash == e.From
}

// Rollout is what tells which edits a new template applies.
type Rollout struct {
	Template  workload.Template
	At        time.Time
	IsRestart bool
	// OldStarts are the times at which the containers of the old pods started. There is at least one.
	OldStarts []time.Time
	// AreStartsUnknown means that the old pods were replaced while no one looked, so that is only the earliest time.
	AreStartsUnknown bool
	History          undo.History // up to now
	// Tracked are the ConfigMaps whose edits Flagger rolls out by itself.
	Tracked []string
}

// FindEdits compares each ConfigMap with what the oldest container read. Only a restart counts an edit from before the history,
// because a write of labels looks the same.
func (r Rollout) FindEdits() (applied Applied) {
	var before, after []string
	applied.OldestStart = slices.MinFunc(r.OldStarts, time.Time.Compare)
	for _, name := range slices.Sorted(maps.Keys(r.Template.ConfigMaps())) {
		if slices.Contains(r.Tracked, name) {
			continue
		}
		contents := r.History.Contents[name]
		read := contents.IndexAt(applied.OldestStart)
		last := max(read, contents.IndexAt(r.At.Add(maxLag)))
		e := Edit{Name: name, From: unknownHash, To: contents[max(0, last)].Hash}
		switch {
		case read >= 0:
			e.From = contents[read].Hash
		case !r.IsRestart, last < 0:
			e.From = e.To
		}
		before, after = append(before, e.From), append(after, e.To)
		if e.From == e.To {
			continue
		}
		if from, to := r.History.Copies[e.From], r.History.Copies[e.To]; from != nil && to != nil {
			keys := to.ListChangedKeys(from)
			e.Keys = keys[:min(len(keys), maxKeys)]
		}
		e.Doubt = r.findDoubt(name, contents[read+1].Since)
		applied.Edits = append(applied.Edits, e)
	}
	applied.IsRestart = r.IsRestart
	applied.Before, applied.After = hashAll(before), hashAll(after)
	return applied
}

func hashAll(hashes []string) string {
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte(strings.Join(hashes, " "))))
}

// findDoubt takes the time of the first edit that the oldest container hasn't read.
func (r Rollout) findDoubt(name string, editedAt time.Time) string {
	age := r.At.Sub(editedAt)
	switch {
	case age > maxEditAge:
		return fmt.Sprintf("it was made %s before the restart", rules.Duration(age.Truncate(time.Minute)))
	case !slices.MaxFunc(r.OldStarts, time.Time.Compare).Before(editedAt):
		return "an old pod has already read it"
	case r.AreStartsUnknown:
		return "the old pods are gone, and may have read it"
	case age > fileDelay && updatesFiles(r.Template, name):
		return "the old pods may have read it from their volume"
	}
	return ""
}

// DescribeDoubt says why the restart of a workload isn't rolled back without a person, and what to do. It is "" if it can be.
func (r Release) DescribeDoubt(w workload.ID) string {
	if !r.IsRestart {
		return ""
	}
	for _, e := range r.Edits {
		if e.Obstacle != "" {
			return DescribeObstacle(w, e.Name, e.Obstacle) + "."
		}
	}
	for _, e := range r.Edits {
		if e.Doubt != "" {
			return fmt.Sprintf("A rollback undoes the edit of the ConfigMap %s/%s. That needs a person, because %s.", w.Namespace, e.Name, e.Doubt)
		}
	}
	return ""
}

// DescribeObstacle returns two sentences, without the last period.
func DescribeObstacle(w workload.ID, configMap, obstacle string) string {
	restart := "kubectl rollout restart " + strings.ToLower(w.Kind) + "/" + w.Name
	if w.Kind == workload.ArgoRollout.Name { // kubectl restarts only its own kinds
		restart = "kubectl argo rollouts restart " + w.Name
	}
	return fmt.Sprintf("Bakewatch can't undo the edit of the ConfigMap %s/%s, because %s. Revert it at its source, then run `%s --namespace %[1]s`",
		w.Namespace, configMap, obstacle, restart)
}
