package proposal

import "slices"

// Neighbor is the rollback in Git of one service in one environment. It tells others where that version stands.
type Neighbor struct {
	Proposer Proposer
	Sources  SourceFinder // may be nil
}

// NeighborAware is the factory of a Proposer that leaves the versions of other services to people.
type NeighborAware interface {
	// UseNeighbors is called before the factory is used. A plan that names no environment is listed for the given one.
	UseNeighbors(list func(environment string) []Neighbor)
}

// Claim is a place in Git that a plan names exactly, so that a conflict shows without the repository.
type Claim struct {
	Branch       string // with its repository
	Place        string // such as "pay/values.yaml: image.tag"
	IsUnattended bool   // Bakewatch pushes or merges
	SharedWith   []string
}

// Overrides reports whether a rollback would change the version of a service with the same place, without its consent.
func (c Claim) Overrides(service string) bool {
	return c.IsUnattended && !slices.Contains(c.SharedWith, service)
}
