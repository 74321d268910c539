// Package served finds the versions that served before a deployment, without any announcement. The metrics say how well
// the service did. A label, or else the executor, says which version that was. It also reads how watched versions served
// after their watches. It chooses no target: the lane does.
//
// Start reading at Search.Run.
package served

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

const (
	// steps cover an hour at the default interval, and a day at coarseStep.
	steps      = 120
	coarseStep = 12 * time.Minute
	// minServiceTime is how long a version must have served, or the plan's bake if that is shorter.
	minServiceTime = 5 * time.Minute
)

// Search is about the time before a watch's deployment.
type Search struct {
	Watch     *watcher.Watch
	Sightings Sightings
	Questions []target.Question
	// NeedsVersions means that the journal may not know the best target.
	NeedsVersions bool
}

// NewSearch returns false if the lane's open watch needs none.
func NewSearch(l watcher.Lane, sightings Sightings) (Search, bool) {
	s := Search{Watch: l.OpenWatch, Sightings: sightings, Questions: watcher.ListTargetQuestions(l)}
	s.NeedsVersions = l.NeedsServedVersions(s.LastLive())
	return s, s.NeedsVersions || len(s.Questions) > 0
}

// Run returns the versions that served, the latest first, and then the answers to the questions.
func (s Search) Run(query QueryFunc) ([]watcher.ServedVersion, error) {
	answers, errAnswers := s.answer(query)
	if !s.NeedsVersions {
		return answers, errAnswers
	}
	found, err := s.findVersions(query)
	return append(found, answers...), cmp.Or(errAnswers, err)
}

// findVersions returns only what the executor has told if a query fails.
func (s Search) findVersions(query QueryFunc) ([]watcher.ServedVersion, error) {
	points, err := s.readPoints(query, max(time.Second, 2*time.Duration(s.Watch.Plan.EvaluationInterval)))
	found := s.judge(points)
	if len(found) == 0 && err == nil {
		var earlier []point
		earlier, err = s.readPoints(query, coarseStep)
		for _, v := range s.judge(earlier) {
			if v.DoubtReason = describeGap(v.Name); !hasVersion(points, v.Name) {
				found = append(found, v)
			}
		}
		points = append(points, earlier...)
	}
	if live := s.LastLive(); live != "" && !hasVersion(points, live) {
		found = append(found, watcher.ServedVersion{Name: live, IsNamedByExecutor: true, DoubtReason: "The executor saw " + live + " live, but no error rate shows that it was healthy."})
	}
	return found, err
}

// LastLive returns the last other version that the executor named before the deployment, or "".
func (s Search) LastLive() string {
	for _, seen := range slices.Backward(s.Sightings) {
		if !s.isWatched(seen.version) && !seen.first.After(s.Watch.Deployment.OccurredAt) {
			return seen.version
		}
	}
	return ""
}

// isWatched is false for the label of a change of settings. Before the deployment, that was its predecessor's.
func (s Search) isWatched(version string) bool {
	d := s.Watch.Deployment
	if versionname.IsSameDeployment(version, d.Version) {
		return true
	}
	mayHaveSameCode := d.PreviousVersion == "" || versionname.IsSameCode(d.PreviousVersion, d.Version)
	sharesLabel := versionname.HasSettings(d.Version) && mayHaveSameCode
	return !sharesLabel && version == s.Watch.CurrentlyJudgedDeployment().Version
}

func hasVersion(points []point, version string) bool {
	return slices.ContainsFunc(points, func(p point) bool { return versionname.MayMean(p.version, version) })
}

// rolloutStart is before the event if the version was announced late.
func (s Search) rolloutStart(points []point) time.Time {
	announced := s.Watch.Deployment.OccurredAt
	for _, p := range points {
		if s.isWatched(p.version) && announced.Sub(p.at) <= watcher.MaxLabelDelay {
			return p.at
		}
	}
	return announced
}

// judge leaves out versions with too many errors at last, and brief ones that followed another: such a label may be the new
// version's, under another name.
func (s Search) judge(points []point) (found []watcher.ServedVersion) {
	start, live := s.rolloutStart(points), s.LastLive()
	minTime := min(minServiceTime, time.Duration(s.Watch.Plan.BakeDuration))
	histories := groupByVersion(slices.DeleteFunc(slices.Clone(points), func(p point) bool { return s.isWatched(p.version) || p.at.After(start) }))
	busiest := findBusiest(histories, start.Add(-rules.MaxDeployAnnouncementDelay))
	for i, history := range histories {
		last := history[len(history)-1]
		v, isBrief := watcher.ServedVersion{Name: last.version}, last.at.Sub(history[0].at) < minTime
		if versionname.MayMean(v.Name, live) {
			v.Name, v.IsNamedByExecutor = live, true
		}
		switch {
		case !s.isHealthy(history, last.at.Add(-minTime)), isBrief && history[0].at.After(points[0].at):
			continue
		case i != busiest:
			v.DoubtReason = describeGap(v.Name)
		case live != "" && !v.IsNamedByExecutor:
			v.DoubtReason = fmt.Sprintf("%s served before this rollout, but the executor last saw %s live.", v.Name, live)
		case isBrief:
			v.DoubtReason = fmt.Sprintf("The metrics show less than %s of %s.", rules.Duration(minTime), v.Name)
		}
		if i == busiest {
			found = slices.Insert(found, 0, v)
		} else {
			found = append(found, v)
		}
	}
	return found
}

// findBusiest returns the index of the last version that carried real traffic since then, or -1. A stray instance may outlive it.
func findBusiest(histories [][]point, since time.Time) int {
	const strayShare = 0.25
	busiest, most := -1, 0.0
	for i, history := range histories {
		peak := 0.0
		for _, p := range history {
			if !p.at.Before(since) {
				peak = max(peak, p.requests)
			}
		}
		if strayShare*peak > most {
			busiest, most = i, peak
		}
	}
	return busiest
}

func describeGap(version string) string {
	return version + " was healthy here earlier, but wasn't seen to serve right before this rollout."
}

// groupByVersion puts the version first that served last, and among those the busiest.
func groupByVersion(points []point) (histories [][]point) {
	indexes := map[string]int{}
	for _, p := range points {
		if _, ok := indexes[p.version]; !ok {
			indexes[p.version], histories = len(histories), append(histories, nil)
		}
		histories[indexes[p.version]] = append(histories[indexes[p.version]], p)
	}
	slices.SortStableFunc(histories, func(a, b []point) int {
		x, y := a[len(a)-1], b[len(b)-1]
		return cmp.Or(y.at.Compare(x.at), cmp.Compare(y.requests, x.requests))
	})
	return histories
}

func (s Search) isHealthy(history []point, since time.Time) bool {
	var requests, errors float64
	for _, p := range history {
		if !p.at.Before(since) {
			requests, errors = requests+p.requests, errors+p.errors
		}
	}
	return errors <= requests*cmp.Or(findErrorRule(s.Watch.Plan).MaxErrorRatio.Value(), defaultMaxErrors)
}
