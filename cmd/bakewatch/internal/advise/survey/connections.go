package survey

import (
	"context"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/configs"
)

// connectionsPreset is for a service of which only ztunnel's TCP connections are counted.
const connectionsPreset = "istio-ztunnel"

func countsConnections(p configs.Preset) bool { return p.Name == connectionsPreset && !p.IsUserDefined }

// SeesOnlyConnections is true if its requests and errors are connections.
func (c *Candidate) SeesOnlyConnections() bool { return countsConnections(c.Preset) }

// addConnections tries connectionsPreset only for the services that would get no plan, because any other source shows more.
func (s Survey) addConnections(ctx context.Context, services map[string]Service) {
	s.OnlyServices = filter(slices.Collect(maps.Keys(services)), func(name string) bool { return services[name].IsSeenByProxy })
	i := slices.IndexFunc(s.Presets, countsConnections)
	if i < 0 || len(s.OnlyServices) == 0 {
		return
	}
	candidates, err := s.findCandidates(ctx, s.Presets[i])
	if err != nil {
		name := "preset " + connectionsPreset
		services[name] = Service{Name: name, Err: err}
	}
	for name, scopes := range groupByService(candidates) {
		service := rankCandidates(name, scopes)
		service.Blackbox = services[OtherProbesName].Blackbox // the plan offers them
		services[name] = service
	}
}
