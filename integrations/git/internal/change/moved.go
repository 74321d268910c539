package change

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/git/internal/edit"
	"github.com/bakewatch/bakewatch/internal/release"
)

const reversibleAnnotation = "bakewatch.dev/reversible"

// ListMoved returns the workloads that the change moves, as far as the repository shows them. In a name, * stands for
// what a chart's template computes.
func (p Preview) ListMoved(ctx context.Context, place Place) (moved []release.Workload, _ error) {
	changed := p.ListChanged()
	if err := p.before.fetch(ctx, changed...); err != nil {
		return nil, err
	}
	isRead := map[string]bool{}
	add := func(paths ...string) error {
		c, err := p.compare(ctx, paths)
		if err != nil {
			return err
		}
		for name := range c.before.files {
			isRead[name] = true
		}
		inCharts, err := c.listTemplatedWorkloads(ctx)
		moved = slices.Concat(moved, c.listWorkloads(), inCharts)
		return err
	}
	if err := add(place.Paths...); err != nil {
		return nil, err
	}
	for _, name := range changed {
		if paths := p.listReaders(name); !isRead[name] || len(paths) > 1 {
			if err := add(paths...); err != nil {
				return nil, err
			}
		}
	}
	return mergeWorkloads(moved), nil
}

// listReaders returns the paths whose workloads a file sets. An object of Flux or Argo CD sets those that it deploys.
func (p Preview) listReaders(name string) (paths []string) {
	if compose := p.before.find(path.Dir(name), composeFiles...); compose != "" && isEnvFile(name) {
		return []string{compose, name}
	}
	before, _ := p.before.parse(name) // an unreadable file deploys nothing
	after, _ := p.after.parse(name)
	if before != nil && after != nil {
		changed := listChangedValues(before.Values, after.Values)
		for _, v := range valuesAt(before, deployedKey) {
			if slices.ContainsFunc(changed, func(c *edit.Value) bool { return c.Object == v.Object }) {
				paths = append(paths, deployedPath(v))
			}
		}
	}
	return append(paths, name)
}

// comparison is what some paths say before and after a change.
type comparison struct {
	before, after   *state
	values, changed []*edit.Value
}

func (p Preview) compare(ctx context.Context, paths []string) (comparison, error) {
	before, errBefore := readState(ctx, p.before, Place{Paths: paths})
	after, errAfter := readState(ctx, p.after, Place{Paths: paths})
	values := before.listValues()
	return comparison{before, after, values, listChangedValues(values, after.listValues())}, cmp.Or(errBefore, errAfter)
}

// listValues has those that override others last.
func (l *loader) listValues() (values []*edit.Value) {
	for _, name := range l.order {
		values = append(values, l.files[name].Values...)
	}
	return values
}

// listChangedValues returns those that only one side has.
func listChangedValues(before, after []*edit.Value) []*edit.Value {
	type identity struct {
		edit.Object
		path, key, text string
	}
	identify := func(v *edit.Value) identity { return identity{v.Object, v.File.Path, v.Key, v.Text} }
	surplus := map[identity]int{}
	for _, v := range before {
		surplus[identify(v)]++
	}
	for _, v := range after {
		surplus[identify(v)]--
	}
	return filter(slices.Concat(before, after), func(v *edit.Value) bool { return surplus[identify(v)] != 0 })
}

// listWorkloads returns the manifests and Compose services that get another image or other settings.
func (c comparison) listWorkloads() (moved []release.Workload) {
	denials := filter(c.values, deniesReversal)
	gates := c.before.listAllGates()
	for _, image := range c.before.all {
		if image.Kind == "Job" && slices.ContainsFunc(gates, func(g edit.Gate) bool { return g.At.Object == image.Object }) {
			continue // it only asks
		}
		if image.Name == "" || !isContainer(image) && !strings.HasPrefix(image.Key, "services.") {
			continue
		}
		var next edit.Image
		if i := slices.IndexFunc(c.after.all, func(o edit.Image) bool { return o.Object == image.Object && o.Slot == image.Slot }); i >= 0 {
			next = c.after.all[i]
		}
		describes := func(v *edit.Value) bool {
			return v.Name != "" && matchesName(v.Name, image.Name) && agree(v.Kind, image.Kind) && agree(v.Namespace, image.Namespace)
		}
		w := release.Workload{Kind: image.Kind, Namespace: image.Namespace, Name: image.Name, From: versionOf(image).Text, To: versionOf(next).Text}
		w.IsIrreversible = slices.ContainsFunc(denials, func(v *edit.Value) bool { return describes(v) || strings.HasPrefix(v.Key, "commonAnnotations.") })
		if image.Tag.Text != next.Tag.Text || image.Digest.Text != next.Digest.Text || slices.ContainsFunc(c.changed, describes) {
			moved = append(moved, w)
		}
	}
	return moved
}

// deniesReversal takes nonsense for false, as the cluster's follower does.
func deniesReversal(v *edit.Value) bool {
	return strings.HasSuffix(v.Key, reversibleAnnotation) && v.Text != "" && v.Text != "true"
}

// mergeWorkloads lists each once, sorted by name.
func mergeWorkloads(all []release.Workload) (merged []release.Workload) {
	byID := map[string]release.Workload{}
	for _, w := range all {
		id := w.Name + " " + w.Namespace + " " + w.Kind
		first := byID[id]
		if first.From != first.To { // of its containers, the first that changes counts
			w.From, w.To = first.From, first.To
		}
		w.IsIrreversible = w.IsIrreversible || first.IsIrreversible
		byID[id] = w
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		merged = append(merged, byID[id])
	}
	return merged
}
