//go:build long

package errorrate_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/errorrate"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
)

// randomService has requests and errors that come by chance.
type randomService struct {
	random    *rand.Rand
	perSecond float64
}

func (s randomService) drawPoisson(mean float64) (n float64) {
	if mean > 50 {
		return math.Round(mean + s.random.NormFloat64()*math.Sqrt(mean))
	}
	for sum := s.random.ExpFloat64(); sum < mean; sum += s.random.ExpFloat64() {
		n++
	}
	return n
}

func (s randomService) drawCounts(span time.Duration, share float64) eprocess.Counts {
	requests := s.perSecond * span.Seconds()
	bad := s.drawPoisson(requests * share)
	return eprocess.Counts{Bad: bad, Total: bad + s.drawPoisson(requests*(1-share))}
}

func (s randomService) traffic(share float64) picturetest.Traffic {
	return func(_, span time.Duration) (t picture.Traffic) {
		counts := s.drawCounts(span, share)
		t.Answers = picture.Answers{All: counts.Total, Failed: counts.Bad, HasSeries: true}
		return t
	}
}

// watchDeployment drives the rule as the daemon does, with all the history that it asks for.
func (s randomService) watchDeployment(rule rules.Rule, bake time.Duration, usual, share float64) (isBreached bool) {
	scene := picturetest.Scene{Before: s.traffic(usual), Version: s.traffic(share), History: picture.Week}
	judge := rule.NewEvidence(rules.Deployment{Service: "shop", OccurredAt: picturetest.DeployedAt}).(*adapter.Evidence).Judge
	judge.Learn(scene.Past())
	for age := 15 * time.Second; age <= bake; age += 15 * time.Second {
		evaluations := []rules.Evaluation{judge.Judge(scene.Step(age, 15*time.Second)).Limited()}
		if rules.CombineTestsAndMarkBreaches(evaluations, 0); evaluations[0].Verdict == rules.VerdictBreached {
			return true
		}
	}
	return false
}

func TestEstimatedSensitivityAgreesWithWhatTheRuleFinds(t *testing.T) {
	const deployments = 15
	for _, c := range []struct {
		perSecond, usual float64
		bake             time.Duration
	}{{0.2, 0.002, 6 * time.Minute}, {0.2, 0.02, 30 * time.Minute}, {5, 0.005, 30 * time.Minute}, {300, 0.001, 10 * time.Minute}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			s := randomService{rand.New(rand.NewPCG(1, 2)), c.perSecond}
			rule, err := (&errorrate.Options{ErrorsSelector: "errors", RequestsSelector: "requests"}).BuildRule(rules.RuleSettings{
				RuleSpec:           rules.RuleSpec{Window: rules.Duration(5 * time.Minute), WarmUpDuration: rules.Duration(min(5*time.Minute, c.bake/4))},
				EvaluationInterval: rules.Duration(15 * time.Second), BakeDuration: rules.Duration(c.bake),
			})
			if err != nil {
				t.Fatal(err)
			}
			history := make([]eprocess.Counts, 288)
			for i := range history {
				history[i] = s.drawCounts(5*time.Minute, c.usual)
			}
			estimate, ok := rule.(*compare.Rule).EstimateSensitivity(history, 5*time.Minute, 1)
			if !ok || !estimate.CanSeeRegression {
				t.Fatalf("got %+v", estimate)
			}
			found := map[float64]int{}
			for _, factor := range []float64{0.5, 1, 2} {
				for range deployments {
					if s.watchDeployment(rule, c.bake, c.usual, estimate.VisibleShare*factor) {
						found[factor]++
					}
				}
			}
			t.Logf("at %.2g%% times a factor, found of %d: %v", 100*estimate.VisibleShare, deployments, found)
			if found[0.5] > deployments/3 || found[1] < deployments/5 || found[2] < deployments*2/3 {
				t.Error("the estimate is off")
			}
		})
	}
}
