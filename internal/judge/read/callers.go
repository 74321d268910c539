package read

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// servedAt is when each group last had a request.
type servedAt struct{ version, previous, others time.Time }

func (s *service) readsCallersByVersion() bool {
	label := s.Selection.VersionLabel
	return label != "" && s.Failures != nil && s.Failures.AtCallers != nil && !s.Failures.AtCallers.HasMatcherFor(label)
}

// lacksVersion allows for versions that are known by their pods, slots or targets. A caller has its own.
func (s *stream) lacksVersion(o *owner) bool {
	if s.Selection.VersionLabel == "" {
		return !s.groupsOf(o.place).has(version | previous)
	}
	return o.hasNoVersion && s.readsCallersByVersion()
}

// callerFeeds ask which versions have recently answered their callers.
func (s *stream) callerFeeds() []feed {
	if !s.readsCallersByVersion() || s.wanted == whole {
		return nil
	}
	f := s.Failures
	sorter := s.newSorter(f.AtCallers, s.wanted)
	answered := s.all(f.AtCallers.WithOnlyEqualMatchers()).over("increase", f.Patience) + " unless " + s.all(f.AtCallers).over("increase", f.Patience)
	return []feed{{topic: topic{subject: aboutCallers}, expr: aggregate("sum", []string{s.Selection.VersionLabel}, answered) + " > 0", add: func(one rules.Sample) {
		s.answeredAtCallers |= s.placeOf(sorter, one.Labels).groups
	}}}
}

// addCallers gives failures without a version to the new one only if no other is left that they could belong to.
func (s *stream) addCallers() {
	if !s.readsCallersByVersion() || s.wanted == whole {
		return
	}
	step := s.now
	serves := func(t *picture.Traffic, servedAt *time.Time) bool {
		if t.Answers.All > 0 {
			*servedAt = s.at
		}
		return s.at.Sub(*servedAt) < s.Failures.Patience
	}
	doesVersionServe := serves(&step.Version, &s.servedAt.version)
	doesPreviousServe := serves(&step.Previous, &s.servedAt.previous)
	doOthersServe := serves(&step.Others, &s.servedAt.others) && (step.Others.Answers.HasSeries || !doesVersionServe)

	if !s.isPast && !doOthersServe && (doesVersionServe || s.answeredAtCallers == 0) {
		step.Version.Answers.FailedAtCallers += step.Unattributed
		step.Unattributed = 0
	}
	settle := func(g groups, doesServe bool) {
		a := &g.in(step).Answers
		if !doesServe && s.answeredAtCallers.has(g) {
			a.FailedAtCallers = 0 // its good answers are only missing, so every request would seem to fail
		}
		a.HasSeries = a.HasSeries || a.FailedAtCallers > 0
	}
	settle(version, doesVersionServe)
	settle(previous, doesPreviousServe)
}
