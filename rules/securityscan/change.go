package securityscan

import "maps"

// change is what the two versions have in some of their images.
type change struct{ now, before tally }

// splitByRepository keeps a fix in one image from hiding a new finding in another. Repositories that only one version
// has stay together, because one may have been renamed.
func (c change) splitByRepository() map[string]change {
	hasNow, hadBefore := c.now.repositories(), c.before.repositories()
	parts := map[string]change{}
	partOf := func(f finding) change {
		var name string
		if hasNow[f.repository] && hadBefore[f.repository] {
			name = f.repository
		}
		if _, exists := parts[name]; !exists {
			parts[name] = change{tally{}, tally{}}
		}
		return parts[name]
	}
	for f, count := range c.now {
		partOf(f).now[f] = count
	}
	for f, count := range c.before {
		partOf(f).before[f] = count
	}
	return parts
}

func (t tally) repositories() map[string]bool {
	has := map[string]bool{}
	for f := range t {
		has[f.repository] = true
	}
	return has
}

// findWorsened returns the images that have new findings, and how many those are.
func (o *Options) findWorsened(all change) (worsened change, added float64) {
	worsened = change{tally{}, tally{}}
	for _, part := range all.splitByRepository() {
		count := o.countBeyond(part.now, part.before)
		if count > 0 {
			added += count
			maps.Copy(worsened.now, part.now)
			maps.Copy(worsened.before, part.before)
		}
	}
	return worsened, added
}
