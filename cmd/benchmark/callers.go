package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/internal/incidents"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/replay"
)

const (
	callerStep = time.Minute / course.StepsPerMinute
	// callerLookback is how much the daemon reads from before a release, and callerLooks how long it goes on.
	callerLookback, callerLooks = 18 * time.Minute, 16 * time.Minute
	// betweenCallerReleases keeps two of them from sharing one trouble.
	betweenCallerReleases = 30 * time.Minute
)

// callerHarm is what a release adds to its caller's recording.
type callerHarm struct {
	name            string
	failing, slower float64 // a share of the good answers, and a factor; 0: none
}

var callerHarms = []callerHarm{{name: "nothing"}, {"5% fail", 0.05, 0}, {"15% fail", 0.15, 0}, {"50% fail", 0.5, 0}, {"3 times as slow", 0, 3}}

// recordedCaller has a series for errors, and one for durations if they were recorded.
type recordedCaller map[picture.Measure]replay.CountsSeries

// measureCallers takes each recording for a caller of a service that is released again and again.
func measureCallers() error {
	report := "# Callers\n\n| caller | the release does | releases | named | median time |\n|---|---|---|---|---|\n"
	for folder := range strings.SplitSeq(*callerFolders, ",") {
		recordings, err := incidents.LoadRecordingsWithDeployments(folder)
		if err != nil {
			return err
		}
		for _, r := range recordings {
			if len(r.BadDeployments()) == 0 {
				report += reportCaller(r)
			}
		}
	}
	fmt.Print(report)
	return nil
}

func reportCaller(r replay.ServiceRecording) (rows string) {
	caller := recordedCaller{picture.Errors: r.Measures[0].TimeSeries.SplitIntoShorterRows(callerStep, nil)}
	if len(r.Durations.Rows) > 0 {
		caller[picture.MeanDuration] = replay.CountsSeries(r.Durations)
	}
	from, to := r.TimeRange()
	for _, harm := range callerHarms {
		if harm.slower > 0 && len(r.Durations.Rows) == 0 {
			continue
		}
		// Each harm meets the same moments.
		moments, random := newRandom(0), newRandom(1)
		releases, times := 0, []time.Duration{}
		for slot := from.Add(incidents.DefaultHistoryBeforeFirstDeployment); slot.Before(to); slot = slot.Add(betweenCallerReleases) {
			at := slot.Add(time.Duration(moments.Int64N(int64(betweenCallerReleases - callerLooks)))).Truncate(callerStep)
			if _, isRecorded := caller[picture.Errors].CountsBetween(at.Add(-callerLookback), at.Add(callerLooks)); !isRecorded {
				continue
			}
			releases++
			if after, isNamed := caller.watch(at, harm, random); isNamed {
				times = append(times, after)
			}
		}
		slices.Sort(times)
		median := ""
		if len(times) > 0 {
			median = rules.Duration(times[len(times)/2]).String()
		}
		rows += fmt.Sprintf("| %s | %s | %d | %d | %s |\n", r.Name, harm.name, releases, len(times), median)
	}
	return rows
}

func newRandom(stream uint64) *rand.Rand {
	return rand.New(rand.NewPCG(firstSeed.or(publishedSeed), stream))
}

// watch looks as the daemon does, but knows no other service that could explain the trouble.
func (c recordedCaller) watch(deployedAt time.Time, harm callerHarm, random *rand.Rand) (after time.Duration, isNamed bool) {
	release := callers.Release{Release: course.ReleaseOf(&rules.Plan{}, rules.Deployment{OccurredAt: deployedAt})}
	var tracks []*course.Track
	for _, m := range []picture.Measure{picture.Errors, picture.MeanDuration} {
		if len(c[m].Rows) > 0 {
			tracks = append(tracks, &course.Track{Measure: m, Step: callerStep})
		}
	}
	for after = callerStep - callerLookback; after <= callerLooks; after += callerStep {
		at := deployedAt.Add(after)
		for _, t := range tracks {
			level := c.levelOf(t.Measure, at, callerStep)
			if after > 0 {
				level = harm.addTo(level, t.Measure, random)
			}
			t.Add(at, level)
		}
		if after <= 0 || after%time.Minute != 0 {
			continue
		}
		release.Follow(rules.Rollout{EndedAt: deployedAt}, time.Time{}, at)
		if release.IsLookDue(at) && slices.ContainsFunc(tracks, func(t *course.Track) bool { return c.isWorse(&release, t, at) }) {
			return after, true
		}
	}
	return 0, false
}

func (c recordedCaller) isWorse(release *callers.Release, t *course.Track, at time.Time) bool {
	rise, isFound := release.FindRise(t, at)
	return isFound && !release.IsOrdinary(rise, c.weekBefore(t.Measure, release.DeployedAt), at)
}

// levelOf is zero for a gap. Durations are spread evenly over their row.
func (c recordedCaller) levelOf(m picture.Measure, end time.Time, span time.Duration) (l picture.Level) {
	if m == picture.Errors {
		counts, _ := c[m].CountsBetween(end.Add(-span), end)
		return picture.Level{Sum: counts.Bad, Count: counts.Total}
	}
	rows, from := c[m].Rows, end.Add(-span)
	first, _ := slices.BinarySearchFunc(rows, from, func(row replay.CountsRow, at time.Time) int { return row.To.Compare(at) })
	for _, row := range rows[first:] {
		if !row.From.Before(end) {
			break
		}
		length := row.To.Sub(row.From)
		share := float64(min(length, end.Sub(row.From))-max(0, from.Sub(row.From))) / float64(length)
		l.Sum, l.Count = l.Sum+share*row.Bad, l.Count+share*row.Total
	}
	return l
}

func (c recordedCaller) weekBefore(m picture.Measure, at time.Time) yardstick.Series {
	week := yardstick.Series{End: at.Add(-time.Minute).Truncate(picture.CoarseRow), Step: picture.CoarseRow}
	for ago := picture.Week - week.Step; ago >= 0; ago -= week.Step {
		week.Points = append(week.Points, yardstick.Point{Level: c.levelOf(m, week.End.Add(-ago), week.Step)})
	}
	return week
}

func (h callerHarm) addTo(l picture.Level, m picture.Measure, random *rand.Rand) picture.Level {
	if m == picture.MeanDuration {
		l.Sum *= max(1, h.slower)
		return l
	}
	for range int(l.Count - l.Sum) {
		if h.failing > 0 && random.Float64() < h.failing {
			l.Sum++
		}
	}
	return l
}
