package git

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/git/internal/change"
	"github.com/bakewatch/bakewatch/internal/proposal"
)

// neighborSourcesTimeout is for all questions to clusters together. Another team's cluster must not hold up a rollback.
const neighborSourcesTimeout = 10 * time.Second

// UseNeighbors implements proposal.NeighborAware.
func (f *factory) UseNeighbors(list func(environment string) []proposal.Neighbor) {
	f.listNeighbors = list
}

// neighborPlace is where the rollback of another service would look for its version.
type neighborPlace struct {
	change.Place
	service string
}

// describeForeignVersion says which other service's version a rollback would set, or returns "". It asks the repository,
// because plans can spell one place in many ways. A dry run has no changes yet.
func (x *executor) describeForeignVersion(ctx context.Context, at *location, changes map[string][]byte) (string, error) {
	if x.listNeighbors == nil {
		return "", nil
	}
	preview, err := change.NewPreview(ctx, at.clone, changes)
	if err != nil {
		return "", err
	}
	own, _, err := preview.Locate(ctx, cleanPlace(at.search))
	if err != nil {
		return "", err
	}
	files := slices.AppendSeq([]string{own.Path}, maps.Keys(changes))
	places, err := x.listNeighborPlaces(ctx, at, preview, files)
	if err != nil {
		return "", err
	}
	for _, other := range places {
		spot, isChanged, err := preview.Locate(ctx, other.Place)
		if err != nil && actions.ClassifyError(err) != actions.ErrorClassPermanent { // a place over the limits is its own plan's fault
			return "", err
		}
		isAffected := isChanged || spot.IsAt(own)
		if isAffected && !x.isOwnName(other.service, spot.Path, spot.Object, spot.Key, spot.Image) {
			return fmt.Sprintf("%s:%d has the version of %s (if they share it, list both in the executor's shared_versions)", spot.Path, spot.Line, other.service), nil
		}
	}
	return "", nil
}

// listNeighborPlaces leaves out most services without a request: there may be thousands.
func (x *executor) listNeighborPlaces(ctx context.Context, at *location, preview change.Preview, files []string) (places []neighborPlace, _ error) {
	var text strings.Builder
	for _, file := range files {
		content, err := preview.Read(ctx, file)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&text, "%s\n%s\n", file, content)
	}
	asking, cancel := context.WithTimeout(ctx, neighborSourcesTimeout)
	defer cancel()
	isThisBranch := at.newBranchMatcher(ctx)
	allowed := append(x.listSharingServices(x.subject.Service), x.subject.Service)
	for _, n := range x.listNeighbors(x.subject.Environment) {
		other, isGit := n.Proposer.(*executor)
		if !isGit || slices.Contains(allowed, other.subject.Service) || !other.mayStandIn(files, text.String()) {
			continue
		}
		sources, err := other.listSources(asking, n.Sources)
		if err != nil && other.with.Path != "" { // its plan says enough
			sources, _ = other.listSources(asking, nil)
		}
		for _, s := range sources {
			repository, _ := other.findRepository(s.Repository)
			if place := other.placeIn(s); slices.ContainsFunc(files, place.Includes) && isThisBranch(repository, s.Branch) {
				places = append(places, neighborPlace{place, other.subject.Service})
			}
		}
	}
	return places, nil
}

// mayStandIn reports whether the plan names one of the files, or else whether their text names the service.
func (x *executor) mayStandIn(files []string, text string) bool {
	if x.with.Path != "" {
		return slices.ContainsFunc(files, x.placeIn(proposal.Source{}).Includes)
	}
	workload, _ := splitService(x.subject.Service)
	return x.with.Key != "" || strings.Contains(text, path.Base(cmp.Or(x.with.Image, workload)))
}

func (x *executor) placeIn(s proposal.Source) change.Place {
	if x.with.Path != "" {
		s.Paths = x.with.paths()
	}
	return cleanPlace(change.Place{Paths: s.Paths, Key: x.with.Key, Image: s.Image, Workload: s.Workload})
}

func cleanPlace(p change.Place) change.Place {
	p.Paths = slices.Clone(p.Paths)
	for i, name := range p.Paths {
		p.Paths[i] = path.Clean(name)
	}
	return p
}

// newBranchMatcher returns a test for the fetched branch. It asks for the default branch at most once.
func (at *location) newBranchMatcher(ctx context.Context) func(repository, branch string) bool {
	mayBeDefault := sync.OnceValue(func() bool {
		if at.source.Branch == "" {
			return true
		}
		name, err := at.DefaultBranch(ctx)
		return err != nil || name == at.clone.Branch()
	})
	return func(repository, branch string) bool {
		return isSameRepository(repository, at.source.Repository) && (branch == at.clone.Branch() || branch == "" && mayBeDefault())
	}
}

// isOwnName reports whether a place is named after this service and not after the other. A plan that points there by
// mistake then doesn't stop the owner's rollbacks.
func (x *executor) isOwnName(otherService string, names ...string) bool {
	words := spaceWords(strings.Join(names, " "))
	own, _ := splitService(x.subject.Service)
	other, _ := splitService(otherService)
	return strings.Contains(words, spaceWords(own)) && !strings.Contains(words, spaceWords(other))
}

var wordPattern = regexp.MustCompile(`[a-z0-9]+`)

func spaceWords(text string) string {
	return " " + strings.Join(wordPattern.FindAllString(strings.ToLower(text), -1), " ") + " "
}
