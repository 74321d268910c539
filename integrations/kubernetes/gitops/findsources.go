package gitops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
)

var errNoSource = errors.New("name the repository and path in the `with` of the git executor")

func newNoSourceError(o *object, reason string) error {
	return actions.MarkErrorPermanent(fmt.Errorf("%s %s: %w", refOf(o), reason, errNoSource))
}

// FindSources returns the places in Git that a workload is deployed from, for Bakewatch's own executor. The image is the
// one that Git is expected to name. If there is no such place, the error is an *actions.Error.
func (c *Client) FindSources(ctx context.Context, workload *object, image string) ([]proposal.Source, error) {
	return c.findSourcesOf(ctx, workload, image, nil)
}

// findSourcesOf also asks who deploys the object's owner, if that may set the image. An owner may deploy itself.
func (c *Client) findSourcesOf(ctx context.Context, o *object, image string, visited []Ref) ([]proposal.Source, error) {
	_, ref, err := c.findOwner(ctx, o)
	if err != nil {
		return nil, err
	} else if ref.Name == "" || slices.Contains(visited, ref) {
		return nil, newNoSourceError(o, "sets the image, and no Application, Kustomization or HelmRelease deploys it")
	}
	owner, err := c.get(ctx, ref)
	if err != nil {
		return nil, err
	}
	repository, tag := splitImage(image)
	tags := findTags(owner.Object["spec"], repository)
	setsImage := slices.Contains(tags, tag)
	var overriding []proposal.Source
	if setsImage || len(visited) == 0 && (len(tags) > 0 || ref.Kind == kindHelmRelease || namesChart(owner)) {
		overriding, err = c.findSourcesOf(ctx, owner, image, append(visited, ref))
		if err != nil && (setsImage || !errors.Is(err, errNoSource)) {
			return nil, err
		}
	}
	own, err := c.listSources(ctx, owner, o.GetName(), imageName(image))
	if err != nil && (len(overriding) == 0 || !errors.Is(err, errNoSource)) {
		return nil, err
	}
	return append(overriding, own...), nil
}

func imageName(image string) string {
	image, _, _ = strings.Cut(image, "@")
	if colon := strings.LastIndex(image, ":"); colon > strings.LastIndex(image, "/") {
		return image[:colon]
	}
	return image
}

// listSources joins the owner's places on one branch, and leaves out those that a commit can't change.
func (c *Client) listSources(ctx context.Context, owner *object, workload, image string) (sources []proposal.Source, _ error) {
	peers, _, err := c.listPeers(ctx, owner)
	if err != nil {
		return nil, err
	}
	obstacle := "names no Git repository"
	for _, p := range listPlaces(owner) {
		if p, err = c.resolvePlace(ctx, p); err != nil {
			return nil, err
		} else if p.obstacle != "" || p.repository == "" {
			obstacle = cmp.Or(p.obstacle, obstacle)
			continue
		}
		if len(sources) == 0 || sources[0].Repository != p.repository || sources[0].Branch != p.branch {
			sources = slices.Insert(sources, 0, proposal.Source{
				Object: refOf(owner).String(), Repository: p.repository, Branch: p.branch, Revision: p.commit,
				Workload: workload, Image: image, AlsoReadBy: map[string]string{},
			})
		}
		sources[0].Paths = append(sources[0].Paths, p.path)
		if i := slices.IndexFunc(peers, func(peer object) bool { return refOf(&peer) != refOf(owner) && c.mayRead(ctx, &peer, p) }); i >= 0 {
			sources[0].AlsoReadBy[p.path] = refOf(&peers[i]).String()
		}
	}
	if len(sources) == 0 {
		return nil, newNoSourceError(owner, obstacle)
	}
	return sources, nil
}

// mayRead is true in doubt, so that people review the change.
func (c *Client) mayRead(ctx context.Context, peer *object, p place) bool {
	return slices.ContainsFunc(listPlaces(peer), func(other place) bool {
		if other.path != p.path {
			return false
		}
		other, err := c.resolvePlace(ctx, other)
		return err != nil && !apierrors.IsNotFound(err) || p.mayShareBranch(other)
	})
}

// namesChart reports whether an Application sets the version of a chart, and with it maybe the image.
func namesChart(app *object) bool {
	sources := append([]any{field[any](app.Object, "spec", "source")}, field[[]any](app.Object, "spec", "sources")...)
	return slices.ContainsFunc(sources, func(source any) bool { return field[string](source, "chart") != "" })
}
