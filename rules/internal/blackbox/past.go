package blackbox

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/lessons"
)

// habit is what the last week tells about a probe.
type habit struct {
	// wellTime and failedTime are of the last day, without the times of bad versions.
	wellTime, failedTime time.Duration
	outagesOfDay         int
	lastOutageRow        time.Time
	// usualGap is the longest that it failed around a healthy deployment, and gap is that of the deployment being read.
	usualGap, gap time.Duration
}

// hasAlwaysFailed ends with a success.
func (p *probe) hasAlwaysFailed() bool {
	known := p.failedTime + p.wellTime
	return p.successes == 0 && known > 0 && p.failedTime.Seconds() >= uselessShare*known.Seconds()
}

func (e *evidence) readPast(d rules.Deployment) {
	end := d.OccurredAt.Truncate(time.Second)
	endOfRows := end.Add(-recentPast).Truncate(row)
	rows := e.buildQueries(d, fmt.Sprintf("avg_over_time(%s[%s])", e.own, rules.Duration(row)))
	e.Ask(lessons.Lesson{Request: rules.BaselineRequest{Queries: rows, From: endOfRows.Add(-week), To: endOfRows, Step: row}, Add: e.learnRow})

	step := max(15*time.Second, time.Duration(e.settings.EvaluationInterval))
	from := end.Add(-end.Sub(endOfRows).Truncate(step))
	learnRuns := func(at time.Time, got []rules.QueryResult) { e.learnRuns(at, step, got) }
	e.Ask(lessons.Lesson{Request: rules.BaselineRequest{Queries: e.Queries(d), From: from, To: end, Step: step}, Add: learnRuns})

	// A probe has no series of its certificate once that has expired.
	ends := e.buildQueries(d, fmt.Sprintf("last_over_time(%s[%s])", e.own.WithMetricName("probe_ssl_earliest_cert_expiry"), rules.Duration(recentPast)))
	e.Ask(lessons.Lesson{Request: rules.BaselineRequest{Queries: ends, From: end, To: end, Step: time.Second}, Add: e.learnCertificates})
}

func (e *evidence) learnRow(at time.Time, got []rules.QueryResult) {
	if e.WasBad(at, row) {
		return
	}
	isNearDeployment := rules.TimeRange{From: at.Add(-row), To: at}.OverlapsAny(e.Excluded)
	isOfDay := e.deployedAt.Sub(at) <= picture.Day
	e.addProbes(at, got[0].Samples)
	for _, s := range got[0].Samples {
		p := e.probes[keyOf(s.Labels)]
		if p == nil || !(s.Value >= 0 && s.Value <= 1) {
			continue
		}
		failed := time.Duration((1 - s.Value) * float64(row))
		p.addGap(failed, isNearDeployment)
		if isOfDay {
			p.addRowOfDay(at, failed, isNearDeployment)
		}
	}
}

// addGap counts a deployment's failures once a row shows that they have ended. Otherwise they were no start.
func (h *habit) addGap(failed time.Duration, isNearDeployment bool) {
	switch {
	case failed == 0:
		h.usualGap, h.gap = max(h.usualGap, min(h.gap, picture.MaxDowntime)), 0
	case isNearDeployment:
		h.gap += failed
	default:
		h.gap = 0
	}
}

func (h *habit) addRowOfDay(at time.Time, failed time.Duration, isNearDeployment bool) {
	h.failedTime += failed
	h.wellTime += row - failed
	if isNearDeployment || failed <= timeToRecover {
		return
	}
	if at.Sub(h.lastOutageRow) > row {
		h.outagesOfDay++
	}
	h.lastOutageRow = at
}

func (e *evidence) learnRuns(at time.Time, step time.Duration, got []rules.QueryResult) {
	isOfBadVersion := e.WasBad(at, step)
	isNearDeployment := rules.TimeRange{From: at.Add(-step), To: at}.OverlapsAny(e.Excluded)
	e.add(at, got, run{isNearDeployment: isNearDeployment, isOfBadVersion: isOfBadVersion})
	if isOfBadVersion || e.deployedAt.Sub(at) < rules.MaxDeployAnnouncementDelay {
		return
	}
	for _, p := range e.probes {
		if p.successes == 0 && !p.isMissingAt(at) {
			p.failedTime += step
		}
	}
}

func (e *evidence) learnCertificates(_ time.Time, got []rules.QueryResult) {
	for _, s := range got[0].Samples {
		if p := e.probes[keyOf(s.Labels)]; p != nil && s.Value > 0 {
			p.certificateEndsAt = timeOf(s)
		}
	}
}

// DescribeProbes has a clause for each probe of the last minutes, on what it could prove about a deployment now.
func (e *evidence) DescribeProbes() (useful, useless []string) {
	for _, p := range e.sorted {
		switch name := "the probe of " + p.target; {
		case !e.isCurrent(p):
		case p.hasAlwaysFailed():
			useless = append(useless, name+" always fails, so it says nothing about a version")
		default:
			useful = append(useful, name+" "+e.describeWorth(p))
		}
	}
	return useful, useless
}

func (e *evidence) describeWorth(p *probe) string {
	const onlyAsks = ", so a rollback needs approval"
	switch {
	case p.failure != nil:
		return "fails now"
	case p.pause > likeOnset:
		return "runs less than every 2m" + onlyAsks
	case !p.isSteady():
		return "hasn't been steadily well lately" + onlyAsks
	case e.others.wellAt.IsZero():
		return "is the only one that is well" + onlyAsks
	}
	return "is steadily well"
}
