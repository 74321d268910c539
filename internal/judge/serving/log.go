package serving

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// RealShare of the requests are more than a debugging pod gets.
	RealShare = 0.05
	// quietShare of the usual requests may be no more than health checks.
	quietShare = 0.25
	// idleShare of another version's requests are the health checks of instances without users.
	idleShare = 0.01
	// idleSlotShare is the same where only one of two slots has users. In a quiet service, the checks come to that much.
	idleSlotShare = 1.0 / 3
	// arrival is how long a rollout may take to get a real share.
	arrival = 2 * picture.LongestScrape
	// maxLabels of one service mean that its label doesn't hold versions.
	maxLabels = 30
)

// Now is the last minute of a watch. The zero value knows nothing.
type Now struct {
	// Version has the levels of the watched version, from so many Requests.
	Version  Levels
	Requests float64
	// Harm has those of the whole service that are plainly worse than before the deployment.
	Harm Levels
	// Newer is the label of a version that came after the watched one, and serves. IsReplaced says that the watched one doesn't.
	Newer      string
	IsReplaced bool
	// IsLeaving says that its series have ended, and that the minute which will confirm that hasn't.
	IsLeaving bool
	// Return is set if an older version serves instead.
	Return Return
	// LabelsTellVersion is false if Version is the whole service. Then OldestStart may show that all its processes were replaced.
	LabelsTellVersion bool
	OldestStart       time.Time
	// OlderShare of the requests go to versions that were there before it.
	OlderShare float64
	// Turnover says when instances and labels came. It is nil while the past is being read, and changes with the next step.
	Turnover *course.Turnover
	// IsQuiet says that the service has far less traffic than on the average of the last day.
	IsQuiet bool
	// HasBetterRoute reports whether some route had far more of a symptom just before the deployment. It may be nil.
	HasBetterRoute func(Symptom) bool
	// MendedRoute names a route that kept failing up to the deployment and no longer does, with its share of errors then. It may be nil.
	MendedRoute func() (name string, before float64)
	// Rollback is zero until one has ended.
	Rollback Finding
	// TargetFailsToo names the rules whose trouble the target had too, in its first minute alone.
	TargetFailsToo []string
	// ProgressEndsAt is until when that rollback visibly goes on; zero: it doesn't.
	ProgressEndsAt time.Time
	// HasJustCrashed says that a process which started since has gone down again.
	HasJustCrashed bool
	// IsRolledAway says that the series of the version that was rolled back have ended.
	IsRolledAway bool
	// RangesEndAt is when the last query that has held a recovery back no longer covers the bad minutes; zero: none has.
	RangesEndAt time.Time
	// Totals are what the deployment has cost so far. EarlierTotals go on with the open ones of the release before. Both may be nil.
	Totals, EarlierTotals *Totals
}

// Log follows the steps of a watch. It keeps a minute of sums.
type Log struct {
	Strategy rules.DeploymentStrategy

	healthy picture.Counts
	// usualRequests are those of an average minute.
	usualRequests float64
	// newerSince has each label that was seen; zero: it didn't come after the watched one.
	newerSince    map[string]time.Time
	wasOwnScraped bool
	isOwnScraped  bool
	labelsTell    bool
	oldestStart   time.Time
	steps         []loggedStep
	returns       returns
}

type loggedStep struct {
	at             time.Time
	whole, version picture.Counts
	others         float64
	down           float64 // as a share of the instances
	isOwnDown      bool
	newer, older   map[string]float64 // requests by label
}

// Learn comes before Add.
func (l *Log) Learn(past *picture.Past) {
	l.labelsTell = past.Fleet.LabelsTellVersion
	for _, step := range past.HealthySteps() {
		l.healthy.Add(new(withoutBuckets(&step.Whole)))
	}
	if day := past.Minutes.Last(picture.Day); len(day) > 0 {
		for i := range day {
			l.usualRequests += day[i].Requests()
		}
		l.usualRequests /= float64(len(day)) * past.Minutes.Duration.Minutes()
	}
	for _, step := range past.Recent {
		l.noteLabels(step)
	}
}

func withoutBuckets(t *picture.Traffic) picture.Counts {
	counts := *Known(t)
	counts.Durations.Buckets = picture.Buckets{}
	return counts
}

func (l *Log) noteLabels(step *picture.Step) {
	if l.newerSince == nil {
		l.newerSince = map[string]time.Time{}
	}
	for i := range step.Fleet.Shares {
		label := step.Fleet.Shares[i].Label
		_, isKnown := l.newerSince[label]
		switch {
		case isKnown, label == "", len(l.newerSince) >= maxLabels:
		case l.wasOwnScraped && !step.Fleet.Shares[i].IsVersion:
			l.newerSince[label] = step.At
		default:
			l.newerSince[label] = time.Time{}
		}
	}
}

// Add takes each step once.
func (l *Log) Add(step *picture.Step) {
	if step.Version.AnswersErr != nil {
		l.steps = nil
		return
	}
	l.noteLabels(step)
	l.isOwnScraped = step.Version.IsScraped
	l.wasOwnScraped = l.wasOwnScraped || l.isOwnScraped
	s := loggedStep{at: step.At, whole: withoutBuckets(&step.Whole), version: withoutBuckets(&step.Version), others: step.Others.Requests(), down: findShareDown(step)}
	s.isOwnDown, l.oldestStart = isOwnDown(step), findOldestStart(step)
	for i := range step.Fleet.Shares {
		switch share := &step.Fleet.Shares[i]; {
		case l.isOlder(share):
			s.older = addRequests(s.older, share.Label, share.Requests())
		case !l.newerSince[share.Label].IsZero():
			s.newer = addRequests(s.newer, share.Label, share.Requests())
		}
	}
	l.steps = slices.DeleteFunc(l.steps, func(old loggedStep) bool { return step.At.Sub(old.at) >= picture.LongestScrape })
	l.steps = append(l.steps, s)
	l.followReturn(step)
}

// addRequests makes no map for the many steps that have none.
func addRequests(byLabel map[string]float64, label string, requests float64) map[string]float64 {
	if byLabel == nil {
		byLabel = map[string]float64{}
	}
	byLabel[label] += requests
	return byLabel
}

// sumMinute has the worst share of instances that were down.
func (l *Log) sumMinute() (sum loggedStep) {
	for i := range l.steps {
		s := &l.steps[i]
		sum.whole.Add(&s.whole)
		sum.version.Add(&s.version)
		sum.others += s.others
		sum.down = max(sum.down, s.down)
		for label, requests := range s.newer {
			sum.newer = addRequests(sum.newer, label, requests)
		}
		for label, requests := range s.older {
			sum.older = addRequests(sum.older, label, requests)
		}
	}
	return sum
}

func (l *Log) idleShare() float64 {
	if l.Strategy == rules.StrategyBlueGreen {
		return idleSlotShare
	}
	return idleShare
}

// findShareDown counts those that have just restarted too.
func findShareDown(step *picture.Step) float64 {
	var down picture.Level
	for i := range step.Fleet.Instances {
		instance := &step.Fleet.Instances[i]
		down.Count++
		if instance.IsDown || len(instance.Process.Restarts) > 0 {
			down.Sum++
		}
	}
	return down.Mean()
}

// Now has no shares or levels of requests if there were too few requests to tell.
func (l *Log) Now() (now Now) {
	minute := l.sumMinute()
	whole, version, older, newer := minute.whole, minute.version, minute.others, minute.newer
	for _, requests := range newer {
		older -= requests
	}
	now.Version.Downtime = minute.down
	now.LabelsTellVersion, now.OldestStart = l.labelsTell, l.oldestStart
	now.IsQuiet = whole.Requests() < quietShare*l.usualRequests
	if whole.Requests() < course.MinRequests {
		return now
	}
	now.Version, now.OlderShare = levelsOf(&version).With(Downtime, now.Version.Downtime), older/whole.Requests()
	now.Requests = version.Requests()
	for _, s := range symptoms {
		if (Course{Symptom: s, Usual: s.Of(&l.healthy)}).IsHarm(s.Of(&whole)) {
			now.Harm = now.Harm.With(s, s.Of(&whole).Mean())
		}
	}
	for _, label := range slices.Sorted(maps.Keys(newer)) {
		hasJustCome := l.steps[len(l.steps)-1].at.Sub(l.newerSince[label]) < arrival
		if newer[label] > newer[now.Newer] && (hasJustCome || newer[label] >= RealShare*whole.Requests()) {
			now.Newer = label
		}
	}
	hasRealShare := newer[now.Newer] >= RealShare*whole.Requests()
	now.IsReplaced = hasRealShare && version.Requests() <= l.idleShare()*newer[now.Newer]
	now.IsLeaving = hasRealShare && !l.isOwnScraped
	now.Return = l.findReturn(&minute)
	return now
}
