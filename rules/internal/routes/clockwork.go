package routes

import (
	"math"
	"slices"

	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const (
	// Requests that come at random change by about their square root from row to row, and those of a prober by far less.
	maxProberJitter, minUserJitter = 0.25, 0.5
	// With minJitterRows of minJitterCount, users seem as regular less than once in a hundred times.
	minJitterRows, minJitterCount = 9, 10
	// maxProbesPerRow is for one instance: the kubelet asks once a second at most.
	maxProbesPerRow = 330
)

// markProbes finds the routes that are called like clockwork while the others aren't. If all are, a machine is the user.
func (s *Split) markProbes(rows []sample, instances int) {
	sums := make([]eprocess.Counts, len(rows))
	for i, row := range rows {
		sums[i] = row.sum(0)
	}
	for _, p := range s.parts {
		own, others := column(rows, p.name, 0), slices.Clone(sums)
		for i := range others {
			others[i].Total -= own[i].Total
		}
		count, jitter := measureJitter(own)
		_, ofOthers := measureJitter(others)
		p.isLikeProbe = count > 0 && count <= maxProbesPerRow*float64(max(1, instances)) && jitter <= maxProberJitter && ofOthers >= minUserJitter
	}
}

// measureJitter takes medians, because rollouts and scaling change the number of probes. Both are 0 with too few requests.
func measureJitter(rows []eprocess.Counts) (count, jitter float64) {
	var counts, changes []float64
	for i := 1; i < len(rows); i++ {
		if before, now := rows[i-1].Total, rows[i].Total; min(before, now) >= minJitterCount {
			counts = append(counts, now)
			changes = append(changes, math.Abs(now-before)/math.Sqrt(now))
		}
	}
	if len(counts) < minJitterRows {
		return 0, 0
	}
	return median(counts), median(changes)
}

// FindLoneProbe names the worst route if it is called like a probe, and those of users are fine. The findings are sorted.
func FindLoneProbe(all []Finding) string {
	worse := carriers(all)
	isOfUsers := func(f Finding) bool { return !f.part.isLikeProbe }
	if len(worse) == 0 || slices.ContainsFunc(worse, isOfUsers) || !areOthersFine(all, worse[0].split) {
		return ""
	}
	return worse[0].Name()
}

// smallTenantShare of the requests are one customer among many. A larger one stands for the service.
const smallTenantShare = 0.1

// FindLoneLabel returns the label of the plan's by if one small value of it is worse, and all others are fine.
func FindLoneLabel(all []Finding) string {
	worse := carriers(all)
	if len(worse) != 1 || !areOthersFine(all, worse[0].split) {
		return ""
	}
	if usual := worse[0].part.usual; usual == nil || usual.trafficShare > smallTenantShare {
		return ""
	}
	return worse[0].Demand.Label
}
