package survey

import (
	"context"
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/rules"
)

// addUnplannedTraffic lists the services that a proxy knows, but for which nothing else was found.
func (s Survey) addUnplannedTraffic(ctx context.Context, services map[string]Service) {
	kinds := shapes.Proxies.Unplanned
	queries := make([]rules.Query, len(kinds))
	for i, kind := range kinds {
		queries[i] = rules.Query{PrometheusName: s.PrometheusName, PromQLTemplate: fmt.Sprintf("group by (%s) (%s)", kind.Label, kind.Series)}
	}
	for i, result := range s.QueryInstant(ctx, s.Now, queries) {
		if result.Err != nil {
			services["other traffic"] = Service{Name: "other traffic", NoPlanReason: "it couldn't be listed: " + result.Err.Error()}
		}
		for _, row := range result.Samples {
			name := kinds[i].findName(row.Labels[kinds[i].Label])
			isKnown := services[name].Name != "" && !errors.Is(services[name].Err, ErrUnknownName)
			if name != "" && !isKnown && s.isWanted(name) {
				services[name] = Service{Name: name, NoPlanReason: kinds[i].Reason, IsSeenByProxy: true}
			}
		}
	}
}

// findName returns "" if the value doesn't fit.
func (u unplannedTraffic) findName(value string) string {
	found := u.Name.FindStringSubmatch(value)
	if found == nil {
		return ""
	}
	return notInNamePattern.ReplaceAllString(found[1], "-") + u.Suffix
}
