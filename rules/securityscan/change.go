package securityscan

import (
	"maps"
	"slices"
)

// change is what the two versions have in some of their images.
type change struct{ now, before tally }

// findWorsened returns the images that have new findings, and how many those are. In a sum of numbers, a fix in one image
// would hide a finding in another. But if images were renamed, added or split, only the sum can be compared.
func (o *Options) findWorsened(all change) (worsened change, added float64) {
	repositories := all.now.repositories()
	if o.FindingIDLabel != "" || !slices.Equal(repositories, all.before.repositories()) {
		return all, o.countBeyond(all.now, all.before)
	}
	worsened = change{tally{}, tally{}}
	for _, repository := range repositories {
		now, before := all.now.only(repository), all.before.only(repository)
		count := o.countBeyond(now, before)
		if count > 0 {
			added += count
			maps.Copy(worsened.now, now)
			maps.Copy(worsened.before, before)
		}
	}
	return worsened, added
}

// listUnscanned returns the listed repositories that only the other version has a scan of. If t has some of its own, they may
// be those under new names.
func (t tally) listUnscanned(other tally, listed []string) []string {
	own, others := t.repositories(), other.repositories()
	hasOwnNames := slices.ContainsFunc(own, func(name string) bool { return !slices.Contains(others, name) })
	if hasOwnNames {
		return nil
	}
	return slices.DeleteFunc(intersect(others, listed), func(name string) bool { return slices.Contains(own, name) })
}

// repositories are sorted.
func (t tally) repositories() (names []string) {
	for f := range t {
		names = append(names, f.repository)
	}
	return union(names, nil)
}

func (t tally) only(repository string) tally {
	part := maps.Clone(t)
	maps.DeleteFunc(part, func(f finding, _ float64) bool { return f.repository != repository })
	return part
}
