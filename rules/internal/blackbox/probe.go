package blackbox

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// probe is what is known of one series of probe_success.
type probe struct {
	target string
	// foundAt is the instant at which the series was first read.
	foundAt time.Time
	// lastAt is its last run, and pause the time between its last two.
	lastAt time.Time
	pause  time.Duration
	// firstWellAt and wellAt are its first and its last success.
	firstWellAt, wellAt time.Time
	successes           int
	failure             *failure // nil while it is well
	// blips are its recent failed runs that no deployment explains. hadOutage says that they came in a row.
	blips     int
	hadOutage bool
	habit
	// certificateEndsAt is as it was before the deployment; zero: it has none.
	certificateEndsAt time.Time
	// endedBreach describes a failure that was a breach, and is over.
	endedBreach string
}

// failure is the time, up to now, in which a probe has not been reliably well.
type failure struct {
	// wellAt is the last success before it; zero: none is known.
	wellAt, first, last time.Time
	failed, runs        int
	// inARow are the last failed runs, from rowBeganAt on. After successes, it is 0.
	inARow     int
	rowBeganAt time.Time
	// afterCutover are those of inARow that came after the cutover.
	afterCutover int
	successes    int // since the last failed run
	status       status
	// wasSteady is about the time before it.
	wasSteady bool
	// isExcused says that a deployment explains it, so that it doesn't make the probe unsteady.
	isExcused   bool
	isOfBadPast bool // it began under a bad version
	wasBreach   bool
}

// run is one result of a probe.
type run struct {
	at     time.Time
	isWell bool
	status status
	// These say what was being deployed at its time.
	isNearDeployment, isOfBadVersion, isAfterCutover bool
}

// add ignores a run that it has had.
func (p *probe) add(r run) {
	if !r.at.After(p.lastAt) {
		return
	}
	if !p.lastAt.IsZero() {
		p.pause = min(r.at.Sub(p.lastAt), longestPause)
	}
	p.lastAt = r.at
	if r.isWell {
		p.addSuccess(r.at)
	} else {
		p.addFailure(r)
	}
}

func (p *probe) addSuccess(at time.Time) {
	p.firstWellAt, p.wellAt = cmp.Or(p.firstWellAt, at), at
	p.successes++
	f := p.failure
	if f == nil {
		return
	}
	f.runs++
	f.successes++
	f.inARow, f.afterCutover = 0, 0
	if f.successes < successesToRecover || at.Sub(f.last) < timeToRecover {
		return
	}
	if f.wasBreach {
		p.endedBreach = fmt.Sprintf("The probe of %s failed for %s, and succeeds again.", p.target, formatDuration(f.last.Sub(f.first)))
	}
	if !f.isExcused && !f.wellAt.IsZero() { // the prober may have started before the service
		p.blips += f.failed
		p.hadOutage = p.hadOutage || f.failed >= failuresInARow
	}
	p.failure = nil
}

func (p *probe) addFailure(r run) {
	if p.failure == nil {
		p.failure = &failure{wellAt: p.wellAt, first: r.at, wasSteady: p.isSteady(), isExcused: r.isNearDeployment}
	}
	f := p.failure
	if f.inARow == 0 {
		f.rowBeganAt = r.at
	}
	if r.isAfterCutover {
		f.afterCutover++
	}
	f.failed++
	f.runs++
	f.inARow++
	f.last, f.status, f.successes = r.at, r.status, 0
	f.isOfBadPast = f.isOfBadPast || r.isOfBadVersion
	f.isExcused = f.isExcused || r.isOfBadVersion
}

func (p *probe) isSteady() bool {
	hasRunWell := p.successes >= minSuccesses && p.wellAt.Sub(p.firstWellAt) >= minWellTime
	hasFewBlips := !p.hadOutage && float64(p.blips) <= 1+blipShare*float64(p.successes)
	return hasRunWell && hasFewBlips && p.outagesOfDay <= maxOutagesOfDay
}

// isMissingAt allows for one run that is lost.
func (p *probe) isMissingAt(at time.Time) bool {
	return at.Sub(p.lastAt) > max(time.Minute, 5*cmp.Or(p.pause, longestPause)/2)
}

// describe returns a sentence about its failure.
func (p *probe) describe() string {
	f := p.failure
	if f.inARow < f.failed {
		return fmt.Sprintf("The probe of %s fails%s (%d of %d times in %s).", p.target, f.status.describe(), f.failed, f.runs, formatDuration(p.lastAt.Sub(f.first)))
	}
	return fmt.Sprintf("The probe of %s fails%s (for %s).", p.target, f.status.describe(), formatDuration(f.last.Sub(f.first)))
}

// status is that of an HTTP probe; 0: it got no response, or is of another kind.
type status int

func (s status) describe() string {
	if s == 0 {
		return ""
	}
	return fmt.Sprintf(" with status %d", s)
}

// isLike takes all for one that a proxy or the network can cause at the same time.
func (s status) isLike(other status) bool {
	isUnanswered := func(s status) bool { return s == 0 || s >= 500 }
	if isUnanswered(s) {
		return isUnanswered(other)
	}
	return s == other
}

// keyOf is the same for all metrics of one probe.
func keyOf(labels map[string]string) string {
	var key strings.Builder
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		if name != "__name__" {
			fmt.Fprintf(&key, "%s=%q,", name, labels[name])
		}
	}
	return key.String()
}

// nameTarget quotes the probed address, without a login or a query, which may hold secrets.
func nameTarget(labels map[string]string) string {
	name := cmp.Or(labels["instance"], labels["target"], labels["job"])
	if !strings.Contains(name, "://") && labels["target"] != "" { // the instance is the prober
		name = labels["target"]
	}
	name, _, _ = strings.Cut(name, "?")
	scheme, rest, _ := strings.Cut(name, "://")
	if login, address, hasLogin := strings.Cut(rest, "@"); hasLogin && !strings.Contains(login, "/") {
		name = scheme + "://" + address
	}
	if module := labels["module"]; module != "" { // it says what is asked there
		return fmt.Sprintf("%.100q (module %.40q)", name, module)
	}
	return fmt.Sprintf("%.100q", name)
}
