package routes

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// Config says what to split.
type Config struct {
	*Source
	Settings           *rules.RuleSettings
	DeployedAt         time.Time
	Controls           []rules.ControlGroupKind
	EvaluationsPerStep int
	// Verifies means that the version is the target of a rollback.
	Verifies bool
}

// Split is what a rule has seen of one deployment, by route or by one label.
type Split struct {
	*Config
	Label    string // empty: by route
	weight   float64
	isActive bool
	note     string // why the last results don't count

	cutoffs         []float64
	edges           []float64          // in seconds. Errors have a single one, which is zero
	quantiles       map[string]float64 // until the day is read
	usuals          map[string]*usual
	oldKinds        map[picture.Status]bool
	expectsNewNames bool // many requests go to rare ones, such as paths with IDs
	spikes          int
	usualMix        [maxEdges]float64

	parts       []*part // the old ones, busiest first, and then the new ones
	oldCount    int
	rest        part // unmatched requests, and old parts beyond the bound
	byName      map[string]*part
	judgeConfig *eprocess.JudgeConfig
	last        []sample // by arm
	evaluations int
}

// NewSplits returns one for the routes, and one for each label of the plan's by. It leaves out those that have nothing to say.
func NewSplits(c *Config, past *picture.Past, cutoffs []float64) (splits []*Split) {
	routeLabels := c.Settings.SeriesSelection.RouteLabels
	if c.Settings.JudgesRoutes && len(routeLabels) > 0 {
		splits = append(splits, &Split{Config: c})
	}
	for _, label := range c.Settings.By {
		if !slices.Contains(routeLabels, label) {
			splits = append(splits, &Split{Config: c, Label: label})
		}
	}
	for _, s := range splits {
		s.weight = Weight / float64(len(splits))
		if err := s.learn(past, cutoffs); err != nil {
			s.note = s.describeFailure(err)
		}
	}
	return slices.DeleteFunc(splits, func(s *Split) bool { return !s.isActive && s.note == "" })
}

// armCount is for the version, and then each control.
func (c *Config) armCount() int { return 1 + len(c.Controls) }

func (s *Split) stepDuration() time.Duration {
	return time.Duration(s.EvaluationsPerStep) * max(time.Second, time.Duration(s.Settings.EvaluationInterval))
}

// partWeight is fixed before the first evaluation.
func (s *Split) partWeight() float64 { return s.weight / float64(s.oldCount+maxNew+1) }

// Read takes the next step, for Mix and Count.
func (s *Split) Read(step *picture.Step) {
	if !s.IsActive() {
		return
	}
	version, err := s.count(&step.Version)
	s.last, s.note = []sample{version}, ""
	if err != nil {
		s.note = s.describeFailure(err)
	}
	for _, kind := range s.Controls {
		control, _ := s.count(step.Control(kind))
		s.last = append(s.last, control)
	}
}

// Step is what the test of the sum knows of an evaluation.
type Step struct {
	At     time.Time
	Judge  *eprocess.JudgeConfig
	Counts []eprocess.Counts // by arm
	// Tolerance is the sum's. LeastTolerance is for a service whose starts are unknown.
	Tolerance, LeastTolerance eprocess.Tolerance
}

// Count adds what Read has read to each part.
func (s *Split) Count(step Step) {
	if !s.IsActive() {
		return
	}
	if s.judgeConfig == nil {
		s.start(*step.Judge)
	}
	s.addNewParts()
	for arm, found := range s.last {
		s.countArm(arm, found, step.Counts[arm])
	}
	s.evaluations++
	all := s.rest.addToWindow(step.At, s.Settings.Window)
	for _, p := range s.parts {
		all += p.addToWindow(step.At, s.Settings.Window)
	}
	if s.evaluations%s.EvaluationsPerStep == 0 {
		for _, p := range s.parts {
			p.endStep(step.At, s.toleranceOf(p, step, all))
		}
	}
	s.last = nil
}

func (s *Split) countArm(arm int, found sample, sum eprocess.Counts) {
	if !sum.IsKnown() || found.sum(0).Total > 2*sum.Total+10 { // the sum knows more about gaps and relabeled series
		found = sample{}
	}
	for _, p := range s.parts {
		if p.arms[arm].last = eprocess.MissingCounts; found.hasEdge[p.edge] {
			p.arms[arm].last = eprocess.Counts{}
		}
	}
	s.rest.arms[arm].last = eprocess.Counts{}
	for _, name := range found.names {
		p := s.findPart(name)
		if p.arms[arm].last = p.arms[arm].last.Plus(found.counts(name, p.edge)); arm == 0 {
			p.remember(name, found.byName[name])
		}
	}
}

func (s *Split) isNew(name string) bool {
	return name != "" && s.usuals[name] == nil && !s.expectsNewNames
}

func (s *Split) findPart(name string) *part {
	switch p := s.byName[name]; {
	case p != nil:
		return p
	case s.isNew(name) && len(s.parts) > s.oldCount+maxNew:
		return s.parts[len(s.parts)-1]
	}
	return &s.rest
}

func (s *Split) addNewParts() {
	for _, name := range s.last[0].names {
		if !s.isNew(name) || s.findPart(name) != &s.rest {
			continue
		}
		p := &part{name: name, baseline: s.baselineOfNew()}
		if len(s.parts) == s.oldCount+maxNew {
			p.name = "(other new ones)"
		}
		s.parts = append(s.parts, p)
		s.startPart(p)
	}
}

// start takes over what the sum is compared with. A limit is about the sum.
func (s *Split) start(c eprocess.JudgeConfig) {
	c.RequiredEValue /= s.partWeight()
	c.HasLimit, c.HasReferenceServices = false, false
	if s.spikes > 1 { // among hundreds of parts, the next one to have a spike is always another
		c.History.MaxBlipSteps = max(c.History.MaxBlipSteps, int(rowDuration/s.stepDuration()))
	}
	s.judgeConfig, s.byName, s.rest.arms = &c, map[string]*part{}, make([]armCounts, s.armCount())
	for _, p := range s.parts {
		s.startPart(p)
	}
}

// startPart gives a part a test like the sum's, with its own baseline. One that is nearly always bad gets none.
func (s *Split) startPart(p *part) {
	p.arms, s.byName[p.name] = make([]armCounts, s.armCount()), p
	c, b := *s.judgeConfig, &p.baseline
	b.MaxBlipSteps = max(b.MaxBlipSteps, c.History.MaxBlipSteps)
	if slices.Contains(s.Settings.ControlGroups, rules.ControlLoadTest) { // that has no routes, so each may be as bad as its sum
		for _, other := range c.Baselines {
			b.NullShare = max(b.NullShare, other.NullShare)
		}
	}
	if b.NullShare >= course.NearlyAll {
		return
	}
	c.History, c.HasHistory, c.ControlBaselines = *b, true, slices.Repeat([]eprocess.Baseline{*b}, len(s.Controls))
	if len(c.Baselines) > 0 && s.oldCount > 0 { // without a past of any part, only controls can tell
		c.Baselines = []eprocess.Baseline{*b}
	} else {
		c.Baselines = nil
	}
	c.CountsAllErrors = false
	p.judge = eprocess.NewJudge(c)
	p.clearStep()
}

// toleranceOf allows for all that the sum tolerates to fall on this part, and for a cold start that was too small to show in the
// sum. A total failure is proven sooner only if the part hasn't worked in this version.
func (s *Split) toleranceOf(p *part, step Step, requests float64) eprocess.Tolerance {
	t := step.Tolerance
	if t.Share > 0 {
		t.Share = min(1, t.Share*max(1, requests/max(1, p.arms[0].window.Total)))
	}
	t.IgnoresTotalFailure = t.IgnoresTotalFailure || s.isHistogram() || t.Share >= 0.5 || p.arms[0].all.BadShare() < 0.8
	if t.Share = max(t.Share, step.LeastTolerance.Share); s.isHistogram() && step.LeastTolerance.Share > 0 {
		t.Share = 1
	}
	return t
}

// isAddition reports whether a part is new, and not an old one of about its size under another name.
func (s *Split) isAddition(p *part) bool {
	if p.usual != nil {
		return false
	}
	var requests float64
	for _, other := range s.parts {
		requests += other.arms[0].window.Total
	}
	return !slices.ContainsFunc(s.parts[:s.oldCount], func(old *part) bool {
		expected, own := old.usual.trafficShare*requests, p.arms[0].window.Total
		return old.arms[0].window.Total == 0 && expected > own/2 && expected < 2*own
	})
}

// isRenamed reports whether the old parts have made way for new or unmatched ones. Then nothing is like before.
func (s *Split) isRenamed() bool {
	var old, other, expected, present float64
	for _, p := range s.parts {
		switch {
		case p.arms == nil:
			return false
		case p.usual == nil:
			other += p.arms[0].window.Total
		case p.arms[0].window.Total > 0:
			old, present = old+p.arms[0].window.Total, present+p.usual.trafficShare
			fallthrough
		default:
			expected += p.usual.trafficShare
		}
	}
	return present < expected/2 && other+s.rest.arms[0].window.Total > 4*old
}
