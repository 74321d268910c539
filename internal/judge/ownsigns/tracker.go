package ownsigns

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Config says whose counters to follow.
type Config struct {
	Plan       *rules.Plan
	Deployment rules.Deployment
	Periods    picture.Periods
}

// Tracker follows the counters of one deployment. It only keeps what spares queries, and is for one goroutine at a time.
type Tracker struct {
	Config
	service *promql.Selector
	source  source

	before     *before // nil until something fails
	yardsticks map[counter]*yardstick.Yardstick
	families   int
}

// NewTracker needs a plan with OwnSigns.
func NewTracker(c Config, query QueryFunc) (*Tracker, error) {
	service, scope, err := selectService(c.Plan)
	if err != nil {
		return nil, err
	}
	return &Tracker{Config: c, service: service, source: server{service, scope, c.Plan.PrometheusName, c.Deployment, query}}, nil
}

func rowOf(plan *rules.Plan) time.Duration {
	ofBake := min(time.Minute, time.Duration(plan.BakeDuration)/leastRowsOfBake).Truncate(time.Second)
	return max(ofBake, time.Duration(plan.EvaluationInterval))
}

// Pause returns how long the next look can wait, if the version has this age.
func Pause(plan *rules.Plan, age time.Duration) time.Duration {
	row := rowOf(plan)
	if age < firstLookRows*row {
		return firstLookRows*row - age
	}
	return min(max(leastPauseRows*row, age/lookRows), longestPauseRows*row)
}

// Look returns the signs of the minutes until an instant, the strongest first. While nothing rises, that takes one small query.
func (t *Tracker) Look(at time.Time) ([]Sign, error) {
	row := rowOf(t.Plan)
	rows := min(int(at.Sub(t.Deployment.OccurredAt)/row)-coldRows, lookRows)
	if rows < 1 {
		return nil, nil
	}
	g, err := t.glanceAt(grid{at, glanceRows * row, 1})
	if err != nil || len(g.raised) == 0 {
		return nil, err
	}
	metrics := []string{"up"} // it shows that a counter without a series was 0
	for _, c := range g.raised {
		metrics = append(metrics, c.metric, cmp.Or(t.before.findWork(c).metric, c.metric))
	}
	minutes, err := t.source.scan(grid{at, row, rows}, metrics...)
	if err != nil {
		return nil, err
	}
	return t.judge(g, func(c counter, y *yardstick.Yardstick) rise { return t.measureLasting(minutes, c, y) })
}

// LookAtBreach is Look for a version that a rule has found worse. A rise needn't have lasted then.
func (t *Tracker) LookAtBreach(at time.Time) ([]Sign, error) {
	step := time.Duration(t.Plan.EvaluationInterval)
	rows := int(min(at.Sub(t.Deployment.OccurredAt), breachRows*rowOf(t.Plan)) / step)
	if rows < 1 {
		return nil, nil
	}
	g, err := t.glanceAt(grid{at, step, min(rows, lookRows)})
	if err != nil || len(g.raised) == 0 {
		return nil, err
	}
	return t.judge(g, func(c counter, y *yardstick.Yardstick) rise { return t.measureSudden(g.table, c, y) })
}

// judge reads the week only if a rise is beyond the floor.
func (t *Tracker) judge(g glance, measure func(counter, *yardstick.Yardstick) rise) ([]Sign, error) {
	floor := yardstick.Learn(t.yardstickConfig(), yardstick.Past{})
	var suspects []counter
	for _, r := range findRises(g.raised, func(c counter) rise { return measure(c, &floor) }) {
		suspects = append(suspects, r.counter)
	}
	err := t.learnFamily(suspects, slices.Concat(g.raised, g.failures))
	suspects = slices.DeleteFunc(suspects, func(c counter) bool { return t.yardsticks[c] == nil })
	return t.describe(findRises(suspects, func(c counter) rise { return measure(c, t.yardsticks[c]) })), err
}

func (t *Tracker) yardstickConfig() yardstick.Config {
	return yardstick.Config{Scale: t.before.scale, DeployedAt: t.Deployment.OccurredAt, Bake: time.Duration(t.Plan.BakeDuration), NeedsTwoDays: true}
}

// learnFamily reads the week of the suspects that have no yardstick yet. Others fill the family up, because each of them
// could have risen by chance instead. If the week can't be read, the floor is the limit.
func (t *Tracker) learnFamily(suspects, others []counter) error {
	suspects = slices.DeleteFunc(slices.Clone(suspects), func(c counter) bool { return t.yardsticks[c] != nil })
	if len(suspects) == 0 || t.families == maxFamilies {
		return nil
	}
	var family []counter
	for _, c := range slices.Concat(suspects, others) {
		if len(family) < maxFamily && !slices.Contains(family, c) {
			family = append(family, c)
		}
	}
	week, err := t.source.readWeek(family, t.Deployment.OccurredAt.Add(-rules.MaxDeployAnnouncementDelay).Truncate(weekStep))
	pasts := make([]yardstick.Past, len(family))
	for i, c := range family {
		pasts[i].Week = week.series(c, t.Periods)
	}
	if t.yardsticks == nil {
		t.yardsticks = map[counter]*yardstick.Yardstick{}
	}
	for i, y := range yardstick.LearnFamily(t.yardstickConfig(), pasts) {
		t.yardsticks[family[i]] = cmp.Or(t.yardsticks[family[i]], &y)
	}
	t.families++
	return err
}

func (t *Tracker) describe(rises []rise) (signs []Sign) {
	for _, r := range rises[:min(len(rises), MaxSigns)] {
		signs = append(signs, Sign{
			Counter:  r.String(),
			Text:     fmt.Sprintf("%s counts %s a minute, up from %s.", r, quantity.FormatNumber(r.now), quantity.FormatNumber(t.before.rates[r.counter])),
			Ordinary: cmp.Or(r.ordinary, "Too little of its past is known to say whether that is ordinary."),
			Rule:     t.writeRule(r),
		})
	}
	return signs
}
