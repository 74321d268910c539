package git

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/git/internal/edit"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
)

// objectKey is a key that every object in a file of manifests may have. The service's name then chooses among them.
var objectKey = regexp.MustCompile(`^(spec|data|metadata)\.`)

// ListClaims returns the places that a plan names exactly. All others only show in the repository.
func (o *options) ListClaims(service, environment string, values map[string]any) (claims []proposal.Claim) {
	with, _ := decodeRollbackOptions(values, service, environment)
	key := edit.NormalizeKey(with.Key)
	repository, err := o.findRepository(with.Repository)
	if err != nil || key == "" || objectKey.MatchString(key) {
		return nil
	}
	for _, file := range with.paths() {
		claims = append(claims, proposal.Claim{
			Branch: strings.ToLower(nameRepository(repository)) + " " + with.branchOrDefault(), Place: path.Clean(file) + ": " + key,
			IsUnattended: with.Write != writePullRequest, SharedWith: o.listSharingServices(service),
		})
	}
	return claims
}

func (o *options) listSharingServices(service string) (all []string) {
	for _, services := range o.SharedVersions {
		if slices.Contains(services, service) {
			all = append(all, services...)
		}
	}
	return all
}

func (o *options) checkSharedVersions() error {
	for _, services := range o.SharedVersions {
		if len(services) < 2 || slices.ContainsFunc(services, func(name string) bool { return !rules.IsValidName(name) }) {
			return newKeyError("shared_versions", `write it like [["shop", "shop-worker"]]`, "each list needs the names of at least two services")
		}
	}
	return nil
}
