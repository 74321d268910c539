package change

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/git/internal/edit"
)

// A gate in Git repeats the version. If that stayed, the gate would ask about the quarantined one, and stop the rollback.

func (l *loader) listAllGates() (gates []edit.Gate) {
	for _, name := range l.order {
		gates = append(gates, l.files[name].Gates()...)
	}
	return gates
}

// listGates leaves out those of workloads that have a version of their own.
func (s *state) listGates() []edit.Gate {
	all := s.listAllGates()
	return filter(all, func(g edit.Gate) bool {
		workload, _, _ := strings.Cut(g.Service, ".")
		named := filter(s.all, func(i edit.Image) bool { return i.Name == workload })
		mayBeOwn := hasWords(s.Workload, workload) || !slices.ContainsFunc(all, func(other edit.Gate) bool { return other.Service != g.Service })
		return !g.IsComputed() && (len(named) == 0 && mayBeOwn || slices.ContainsFunc(named, func(i edit.Image) bool { return versionOf(i) == versionOf(s.own[0]) }))
	})
}

func (s *state) isVersion(text string) bool {
	return parseVersion(text).bare() == parseVersion(s.version.Text).bare()
}

// fixedGate matches a gate in a chart's template whose version no value sets.
var fixedGate = regexp.MustCompile(`(?s)\bready\b.{0,300}?(--|[?&])version[= ]\w`)

// describeStuckGate names a gate whose version a rollback wouldn't set, or returns "".
func (s *state) describeStuckGate(ctx context.Context) string {
	for _, g := range s.listGates() {
		if !s.isVersion(g.Version.Text) {
			return fmt.Sprintf("the gate at %s asks about %.80q, and not about %s, so it could stop a rollback: give it the image's tag", g.At, g.Version.Text, s.version.Text)
		}
	}
	unparsed := filter(slices.Sorted(maps.Keys(s.files)), func(name string) bool { return s.files[name] == nil })
	s.prefetch(ctx, unparsed...)
	for _, name := range unparsed {
		if text := string(s.content(name)); strings.Contains(text, "bakewatch") && fixedGate.MatchString(text) {
			return fmt.Sprintf("the gate in %s has its version in the template, so it could stop a rollback: take it from the value that sets the image's tag", name)
		}
	}
	return ""
}

// FindStuckGate says which gate at the head of the branch could stop a rollback, or returns "".
func FindStuckGate(ctx context.Context, repository Repository, place Place) (string, error) {
	head, err := readHead(ctx, repository, place)
	if err != nil || head.problem != nil || head.isChart {
		return "", err
	}
	gate := head.describeStuckGate(ctx)
	return gate, head.err
}
