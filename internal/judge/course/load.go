package course

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// aroundOnsetMinutes on each side are compared.
const aroundOnsetMinutes = 4

// describeLoad compares the requests on both sides of the onset, which needs steady rates. Now has the exact counts, for pages.
// Usual is a peak, so that an ordinary busy hour is no surge.
func (v *view) describeLoad(controls control.Runs) Load {
	earlier := slices.Concat(v.past.before, v.periods[:v.begin].without(controls))
	trouble := v.trouble.without(controls)
	l := Load{
		Before:  v.steadyFlow(earlier.last(aroundOnsetMinutes * v.minute)),
		AtOnset: v.steadyFlow(trouble.first(aroundOnsetMinutes * v.minute)),
		Now:     v.flowOf(v.now),
		Usual:   v.past.peakRate,
	}
	l.RoseAt = findRise(append(earlier, trouble...), (l.Usual+l.Now.Rate())/2)
	v.addKnownRoutes(&l)
	return l
}

// without leaves out the periods in which a control has served. Requests that only come with its room must excuse nothing.
func (ps periods) without(controls control.Runs) periods {
	for _, run := range controls {
		ps = slices.DeleteFunc(slices.Clone(ps), func(p *period) bool { return run.MayShow(p.to) && p.whole.requests() > p.version.requests() })
	}
	return ps
}

func flowOf(ps periods) Flow {
	sum := ps.sum(ofWhole)
	return Flow{Requests: sum.requests(), Failed: float64(sum.failed), Span: ps.span()}
}

// lostOf returns the refusals for a claim about those, and otherwise the failures.
func (v *view) lostOf(t tally) float32 {
	if v.kind == picture.Rejections {
		return t.refused
	}
	return t.failed
}

func (v *view) flowOf(ps periods) Flow {
	flow := flowOf(ps)
	flow.Failed = float64(v.lostOf(ps.sum(ofWhole)))
	return flow
}

// steadyFlow goes by the median of whole minutes. Parts of one have uneven numbers of scrapes, and a restart loses some counts.
func (v *view) steadyFlow(ps periods) Flow {
	flow := v.flowOf(ps)
	var rates []float64
	for ps.span() >= v.minute {
		minute := ps.last(v.minute)
		if minute.span()%v.minute != 0 {
			ps = ps[:len(ps)-1]
			continue
		}
		rates = append(rates, flowOf(minute).Rate())
		ps = ps[:len(ps)-len(minute)]
	}
	if rates != nil {
		flow.Requests = median(rates) * flow.Span.Seconds()
	}
	return flow
}

func median(values []float64) float64 {
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

// findRise returns since when there are more requests than this a second, on balance.
func findRise(ps periods, rate float64) (at time.Time) {
	var surplus, most float64
	for _, p := range slices.Backward(ps) {
		surplus += p.whole.requests() - rate*p.to.Sub(p.from).Seconds()
		if surplus > most {
			at, most = p.from, surplus
		}
	}
	return at
}

func (v *view) addKnownRoutes(l *Load) {
	isKnown := map[route]bool{}
	for _, c := range v.past.usual.routes {
		if c.key.name != "" && c.answers > v.lostOf(c.tally) {
			isKnown[c.key] = true
		}
	}
	elsewhere := v.now.sum(func(p *period) tally {
		return sumCells(p.routes, func(r route) bool { return !r.isOld && !isKnown[r] })
	})
	if len(isKnown) > 0 {
		l.IsOffKnownRoutes = 2*v.lostOf(elsewhere) > v.lostOf(v.now.sum(ofVersion))
		l.IsOnKnownRoutes = !l.IsOffKnownRoutes
	}
}
