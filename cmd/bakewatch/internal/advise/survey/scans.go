package survey

import (
	"context"
	"path"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// ScanMetric is trivy-operator's count of an image's findings.
const ScanMetric = "trivy_image_vulnerabilities"

// Scans says what the operator has scanned of a service.
type Scans struct {
	// IsOperatorFound is true even if no image is known to be the service's.
	IsOperatorFound bool
	// Repositories may be the service's: they, or their containers, have its name.
	Repositories []string
}

// findScans costs no plan if its query fails.
func (s Survey) findScans(ctx context.Context, services []Service) {
	query := rules.Query{PrometheusName: s.PrometheusName, PromQLTemplate: "count by (image_repository, container_name) (" + ScanMetric + `{image_repository!=""})`}
	byName := map[string][]string{}
	for _, sample := range s.QueryInstant(ctx, s.Now, []rules.Query{query})[0].Samples {
		repository := sample.Labels["image_repository"]
		for _, name := range []string{path.Base(repository), sample.Labels["container_name"]} {
			byName[name] = append(byName[name], repository)
		}
	}
	for i, service := range services {
		repositories := slices.Compact(slices.Sorted(slices.Values(byName[service.Name])))
		services[i].Scans = Scans{IsOperatorFound: len(byName) > 0, Repositories: repositories}
	}
}
