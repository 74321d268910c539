package change

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// planner searches the history for what must go back. Commits are numbered from the head.
type planner struct {
	Request
	from, to version
	head     *state
	log      []string
	states   []*state
	err      error // of the repository; it ends every search
}

// search returns the newest commit from start on whose state passes the test. Without one, the state is nil.
func (p *planner) search(ctx context.Context, start int, test func(*state) bool) (int, *state) {
	if p.states == nil {
		p.states = []*state{p.head}
		p.log, p.err = p.head.Log(ctx)
	}
	for i := 0; i < len(p.log) && p.err == nil; i++ {
		if i == len(p.states) {
			var s *state
			s, p.err = p.readPast(ctx, p.log[i])
			p.states = append(p.states, s)
		}
		if p.err == nil && i >= start && test(p.states[i]) {
			return i, p.states[i]
		}
	}
	return len(p.log), nil
}

func (p *planner) readPast(ctx context.Context, commit string) (*state, error) {
	t, err := p.head.open(ctx, commit)
	if err != nil {
		return nil, err
	}
	s, err := p.readTree(ctx, t)
	s.ids = s.filesRead() // a hundred whole trees are too large to keep
	return s, err
}

func (s *state) filesRead() map[string]string {
	ids := map[string]string{}
	for name := range s.files {
		ids[name] = s.ids[name]
	}
	return ids
}

func (p *planner) readTree(ctx context.Context, t tree) (*state, error) {
	place := p.head.Place
	s, err := readState(ctx, t, place)
	if err == nil && place.Image != "" && errors.Is(s.problem, ErrNotFound) { // the image may have had another name
		place.Image = ""
		return readState(ctx, t, place)
	}
	return s, err
}

func (p *planner) findCommit(ctx context.Context, name string) (int, *state) {
	p.search(ctx, 0, func(*state) bool { return true })
	i := slices.IndexFunc(p.log, func(commit string) bool { return commit == name || abbreviates(parseVersion(name).bare(), commit) })
	if i < 0 {
		return 0, nil
	}
	return p.search(ctx, i, func(*state) bool { return true })
}

func (p *planner) isCommit(ctx context.Context, name string) bool {
	_, s := p.findCommit(ctx, name)
	return s != nil
}

// outsidePods matches settings that make no new configuration.
var outsidePods = regexp.MustCompile(`^(Service|Ingress|HorizontalPodAutoscaler|PodDisruptionBudget) | metadata\.|\b(replicas|replicaCount)\b`)

func isSameWorkload(a, b *state) bool {
	return a.problem == nil && b.problem == nil && a.version.Text == b.version.Text && a.digest() == b.digest() && maps.Equal(a.settings, b.settings)
}

// runsSame reports whether both states make the same pods.
func runsSame(a, b *state) bool {
	if a.problem != nil || b.problem != nil {
		return maps.Equal(a.filesRead(), b.filesRead())
	}
	return a.version.Text == b.version.Text && a.digest() == b.digest() && !slices.ContainsFunc(differences(a.settings, b.settings), func(id string) bool { return !outsidePods.MatchString(id) })
}

func differences(a, b map[string]string) []string {
	keys := filter(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)), func(key string) bool { return a[key] != b[key] })
	slices.Sort(keys)
	return slices.Compact(keys)
}

// isRevert reports whether commit i went back to an older state. Bringing the newer of two states again is no revert.
func (p *planner) isRevert(ctx context.Context, i int) (isRevert bool) {
	after, before := p.states[i], p.states[i+1]
	p.search(ctx, i+2, func(s *state) bool {
		isRevert = !runsSame(s, before) && (isRevert || runsSame(s, after))
		return s.version.Text != after.version.Text && s.version.Text != before.version.Text
	})
	return isRevert
}

func (p *planner) takeVersionBack(ctx context.Context) (Change, error) {
	if p.OnlyVersion && p.head.version.Text == p.from.tag && p.head.digest() == "" {
		return p.setVersion(ctx, nil, "")
	}
	parent, before := p.search(ctx, 1, func(s *state) bool { return !s.names(p.from) })
	_, target := p.search(ctx, parent, func(s *state) bool { return s.names(p.to) })
	var reason string
	switch past := firstReadable(target, before); {
	case p.OnlyVersion:
	case past != nil && !maps.Equal(past.settings, p.states[parent-1].settings):
		reason = fmt.Sprintf("more than the version changed since %s, and no single commit can be reverted", p.To)
		if before != target || p.isRevert(ctx, parent-1) {
			break
		}
		change, err := p.revert(ctx, []int{parent - 1}, "changed more than the version", func(s *state) bool { return s.names(p.to) })
		if !errors.Is(err, errNoRevert) {
			return change, err
		}
		reason = fmt.Sprintf("more than the version changed, but %v", err)
	case p.from.configuration != "" && (past == nil || !maps.Equal(past.settings, p.head.settings)):
		reason = "the configuration changed too, and only the version is rolled back"
	case before != nil && before.problem != nil && !errors.Is(before.problem, ErrNotFound) && target == nil:
		reason = fmt.Sprintf("commit %.8s may have changed more than the version", p.log[parent-1])
	}
	return p.setVersion(ctx, target, reason)
}

func firstReadable(states ...*state) *state {
	return append(filter(states, func(s *state) bool { return s != nil && s.problem == nil }), nil)[0]
}

// revertConfiguration reverts the last change of the workload up to the deployed commit. Git doesn't have the names of
// configurations. It only shows that a version without one has its first.
func (p *planner) revertConfiguration(ctx context.Context) (Change, error) {
	start, deployed := 0, p.head
	if p.Revision != "" {
		if start, deployed = p.findCommit(ctx, p.Revision); deployed == nil {
			return Change{}, fmt.Errorf("only the configuration changed, and the deployed commit %.50q is not among the last 100: revert the change yourself", p.Revision)
		}
	}
	parent, before := p.search(ctx, start+1, func(s *state) bool { return !runsSame(s, deployed) })
	if before == nil || !before.names(p.to) || !deployed.names(p.from) {
		return Change{}, fmt.Errorf("only the configuration changed, but none of the last 100 commits changed it for %s: undo the change where it was made", p.to.tag)
	}
	if p.isRevert(ctx, parent-1) {
		if p.from.configuration != "" && (p.to.configuration == "" || p.Revision == "") && runsSame(deployed, p.head) {
			return Change{}, nil
		}
		return Change{}, fmt.Errorf("commit %.8s is itself a revert: check that Git has the configuration of %s", p.log[parent-1], p.To)
	}
	why := "changed the configuration"
	if _, older := p.search(ctx, parent, func(s *state) bool { return !runsSame(s, before) }); older != nil && older.names(p.to) && p.to.configuration == "" {
		why = "is the last of several that changed the configuration, so more may have to be reverted"
	}
	if runsSame(before, p.head) {
		return Change{}, nil
	}
	return p.revert(ctx, []int{parent - 1}, why, func(s *state) bool { return s.names(p.to) })
}

// revertRevision reverts the commits after To and up to From that changed files of the place.
func (p *planner) revertRevision(ctx context.Context) (Change, error) {
	start, deployed := p.findCommit(ctx, p.From)
	if deployed == nil {
		return Change{}, fmt.Errorf("%s is not among the last 100 commits, and %w", p.From, p.head.refuse())
	}
	end, target := p.findCommit(ctx, p.To)
	if target == nil {
		end, target = p.search(ctx, start+1, func(s *state) bool { return s.names(p.to) })
	}
	if target == nil || end <= start {
		return Change{}, fmt.Errorf("%q doesn't come before %.8s in the last 100 commits: revert the change yourself", p.To, deployed.commit)
	}
	if v := p.head.version.Text; v != deployed.version.Text && v != target.version.Text {
		return Change{}, p.head.refuse()
	}
	var commits []int
	for i := start; i < end; i++ {
		after, before := p.states[i], p.states[i+1]
		if !maps.Equal(after.filesRead(), before.filesRead()) && (!isSameWorkload(after, before) || end == start+1) {
			commits = append(commits, i)
		}
	}
	if len(commits) == 0 {
		return Change{}, fmt.Errorf("no commit from %.8s to %.8s changed the workload: check `path` in the plan", target.commit, deployed.commit)
	}
	isVisible := !isSameWorkload(deployed, target) && deployed.problem == nil
	if isVisible && isSameWorkload(p.head, target) {
		return Change{}, nil
	}
	if p.isRevert(ctx, commits[0]) {
		return Change{}, fmt.Errorf("commit %.8s is itself a revert: roll back to %.8s yourself", p.log[commits[0]], target.commit)
	}
	return p.revert(ctx, commits, "was deployed", func(s *state) bool { return s.version.Text == target.version.Text })
}
