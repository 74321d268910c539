package gitops

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const maxNamesInMessage = 10

var deployedKinds = []string{
	"Deployment", "StatefulSet", "DaemonSet", "Rollout", "CronJob", kindApplication, kindApplicationSet, kindKustomization, kindHelmRelease,
}

// describeStopped names what a hold stops besides the workload, in sentences that each begin with a space.
func (c *Client) describeStopped(ctx context.Context, owner *object, workload Ref) string {
	others := slices.DeleteFunc(listResources(owner), func(r Ref) bool {
		return r == workload || r == refOf(owner) || !slices.Contains(deployedKinds, r.Kind)
	})
	text := nameRefs(" That also stops changes to %s.", others)
	if owner.GetKind() == kindApplication {
		return text
	}
	var limit string
	peers, isPartial, err := c.listPeers(ctx, owner)
	if isPartial {
		limit = fmt.Sprintf(" Bakewatch can't see whether %ss in other namespaces depend on it.", owner.GetKind())
	}
	if err != nil {
		return text + fmt.Sprintf(" %ss that depend on it stop too. To name them, Bakewatch needs `list` on them: see role-gitops.yaml.", owner.GetKind())
	}
	return text + nameRefs(" What depends on it stops too: %s.", findDependents(refOf(owner), peers)) + limit
}

// listPeers returns all objects of the owner's kind, or those in its namespace if Bakewatch may list no others.
func (c *Client) listPeers(ctx context.Context, owner *object) (_ []object, isPartial bool, _ error) {
	version := owner.GroupVersionKind().Version
	cached := metav1.ListOptions{ResourceVersion: owner.GetResourceVersion()} // a cache may answer, once it is as new as the owner
	peers, err := c.resource(Ref{Kind: owner.GetKind()}, version).List(ctx, cached)
	if isPartial = apierrors.IsForbidden(err); isPartial {
		peers, err = c.resource(refOf(owner), version).List(ctx, cached)
	}
	if err != nil {
		return nil, false, err
	}
	return peers.Items, isPartial, nil
}

func listResources(owner *object) (refs []Ref) {
	for _, r := range field[[]any](owner.Object, "status", "resources") {
		refs = append(refs, Ref{field[string](r, "kind"), field[string](r, "namespace"), field[string](r, "name")})
	}
	for _, entry := range field[[]any](owner.Object, "status", "inventory", "entries") {
		if id := strings.Split(field[string](entry, "id"), "_"); len(id) == 4 { // namespace, name, group, kind
			refs = append(refs, Ref{id[3], id[0], id[1]})
		}
	}
	return refs
}

// findDependents includes those that depend on a dependent.
func findDependents(held Ref, peers []object) []Ref {
	found := []Ref{held}
	for i := 0; i < len(found); i++ {
		for _, peer := range peers {
			if slices.ContainsFunc(field[[]any](peer.Object, "spec", "dependsOn"), func(on any) bool {
				return found[i] == Ref{held.Kind, cmp.Or(field[string](on, "namespace"), peer.GetNamespace()), field[string](on, "name")}
			}) && !slices.Contains(found, refOf(&peer)) {
				found = append(found, refOf(&peer))
			}
		}
	}
	return found[1:]
}

func nameRefs(format string, refs []Ref) string {
	var names []string
	for _, r := range refs[:min(len(refs), maxNamesInMessage)] {
		names = append(names, r.String())
	}
	if more := len(refs) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	} else if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(format, strings.Join(names, ", "))
}
