package arming

import "slices"

// Watched is what the open watches of a service know about it. They keep their name and their plan until they end.
type Watched struct {
	NewName string // empty: it wasn't renamed
	Owners  []string
}

// SetWatched makes the orders for a new name, and for the owner of a plan that is gone, hold for those watches.
func (s *Switch) SetWatched(byService map[string]Watched) { s.watched.Store(&byService) }

func (s *Switch) findWatched(service string) Watched {
	if byService := s.watched.Load(); byService != nil {
		return (*byService)[service]
	}
	return Watched{}
}

// ListOwners returns those of the service's plans and open watches.
func (s *Switch) ListOwners(service string) []string {
	return slices.Concat(s.plans.ListOwners(service), s.findWatched(service).Owners)
}
