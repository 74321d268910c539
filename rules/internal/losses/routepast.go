package losses

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

// routeHabit is what the last day tells about a route.
type routeHabit struct {
	// customary is the status of most of its answers, if that is no success. A login may always redirect.
	customary picture.Status
	// Its good answers: a second, for each of the other routes', and as a part of all its own.
	rate, ofOthers, goodShare float64
	missing, refused          norm
	noise                     noise // of ofOthers
	// rests has a bit for each slot in which it may have no requests.
	rests big.Int
}

const (
	// restSlack is how much earlier or later than yesterday a route may rest.
	restSlack = 15 * time.Minute
	// steadyShare of its past must be busy, unless yesterday tells when a route rests.
	steadyShare = 0.75
	// minRouteRate is one answer a minute. With fewer, no bake is long enough.
	minRouteRate = 1.0 / 60
	// leastGrowth is a factor. Less shows no traffic that has moved to a route.
	leastGrowth = 1.1
)

// isCustomary takes one redirect for another.
func (h *routeHabit) isCustomary(s picture.Status) bool {
	isRedirect := func(s picture.Status) bool { return strings.HasPrefix(s.Name, "30") }
	return s.Name != "" && s.Name == h.customary.Name || isRedirect(s) && isRedirect(h.customary)
}

// routeRow is five minutes of all routes.
type routeRow struct {
	picture.Split
	mark picture.Mark
	good float64
}

func (rs *routes) learn(past *picture.Past) {
	if _, hasOnlyMethods := past.AnswersBy[picture.ByMethod]; hasOnlyMethods && !rs.Measure.IsOfDurations() {
		rs.division = picture.ByMethod
	}
	var rows []routeRow
	requests := map[string]float64{}
	for _, step := range past.Splits {
		row := routeRow{Split: step.Whole.Split(rs.Measure, rs.division), mark: step.Mark}
		row.good = rs.sumGood(row.Split)
		for name, part := range row.Parts {
			requests[name] += rs.count(&part.Counts).all
		}
		rows = append(rows, row)
	}
	delete(requests, "") // these matched no route
	names := slices.SortedFunc(maps.Keys(requests), func(a, b string) int {
		return cmp.Or(cmp.Compare(requests[b], requests[a]), strings.Compare(a, b))
	})
	for _, name := range names[:min(len(names), maxRoutes)] {
		r := &route{name: name}
		rs.learnRoute(r, rows, past.Splits[len(rows)-1].At)
		if r.rate >= minRouteRate {
			rs.known = append(rs.known, r)
		}
	}
	if len(rs.known) == 0 {
		return
	}
	last := rows[len(rows)-1].Split
	rs.unlistedRate = rs.sumUnlisted(last) / picture.CoarseRow.Seconds()
	if past.WasBadVersionLive {
		return
	}
	rs.addOld(last, picture.CoarseRow, 1)
	end := rs.findEndOfOld(past)
	for _, step := range past.LastMinutes {
		if !step.At.After(end) {
			rs.addOld(rs.oldOf(step).Split(rs.Measure, rs.division), time.Minute, 1)
		}
	}
	for _, r := range rs.known {
		r.isInherited = past.HasUntoldDoubt && r.haveOldLost()
	}
}

func (rs *routes) learnRoute(r *route, rows []routeRow, end time.Time) {
	r.customary = findCustomary(r.name, rows)
	goodOf := func(whole func(own answers, others float64) float64) yardstick.Series {
		s := yardstick.Series{End: end, Step: picture.CoarseRow, Points: make([]yardstick.Point, len(rows))}
		for i, row := range rows {
			if len(row.Parts) > 0 {
				own, others := rs.countRoute(r, row.Split, row.good)
				s.Points[i] = yardstick.Point{Level: yardstick.Level{Sum: own.good, Count: whole(own, others)}, Mark: row.mark}
			}
		}
		return s
	}
	rates := goodOf(func(answers, float64) float64 { return picture.CoarseRow.Seconds() })
	mix := goodOf(func(_ answers, others float64) float64 { return others })
	shares := goodOf(func(own answers, _ float64) float64 { return own.all })
	r.rate = rates.Usual(fallScale()).Mean()
	r.ofOthers, r.missing = rs.learnNorm(mix, partShare)
	r.goodShare, r.refused = rs.learnNorm(shares, (partShare+fallenShare)/2)
	r.noise = learnNoise(mix)
	rs.learnRests(r, rates, mix)
}

func (rs *routes) learnNorm(s yardstick.Series, floor float64) (usual float64, n norm) {
	y := rs.learnFalls(yardstick.Past{Week: s}, floor)
	n.depth = min(depthOf(&y), max(leastShare, floor*findCalmShare(s, y.Usual)))
	n.spell = yardstick.LearnSpell(s, max(n.depth, CollapsedShare)*y.Usual, floor*y.Usual)
	if n.spell > 0 { // the rows at its ends hide a part of it
		n.spell += s.Step
	}
	return y.Usual, n
}

func (rs *routes) learnRests(r *route, rates, mix yardstick.Series) {
	const restingShare = partShare * fallenShare // less than chance leaves of a small route
	known := meansOf(mix)
	busy := slices.DeleteFunc(slices.Clone(known), func(mean float64) bool { return mean < CollapsedShare*r.ofOthers })
	lacksPast := r.ofOthers > 0 && r.ofOthers < smallShare && lengthOf(mix) < pastOfSteady
	rs.lacksPast = rs.lacksPast || lacksPast
	isSteady := !lacksPast && float64(len(busy)) >= steadyShare*float64(len(known))
	for slot := range slotsOfDay {
		yesterday := rs.deployedAt.Add(middleOf(slot) - picture.Day)
		rate, _ := lowestNear(rates, yesterday, restSlack)
		share, isKnown := lowestNear(mix, yesterday, restSlack)
		if isKnown && share < restingShare*r.ofOthers && rate < partShare*r.rate || !isKnown && !isSteady {
			r.rests.SetBit(&r.rests, slot, 1)
		}
	}
}

func findCustomary(name string, rows []routeRow) picture.Status {
	counts, all := map[picture.Status]float64{}, 0.0
	for _, row := range rows {
		part := row.Parts[name]
		if part == nil || !row.mark.IsHealthy() {
			continue
		}
		all++ // each row counts alike, so that an attack makes no custom
		counts[findMajority(part.Rejections, part.Answers.All)]++
	}
	return findMajority(counts, all)
}
