package quality

import "github.com/bakewatch/bakewatch/cmd/benchmark/simulator"

// AlarmTally counts what one detector did with the deployments of a cell.
type AlarmTally struct {
	Deployments, Alarms int

	// How many alarms, and rollbacks without asking, came at which scrape, from 1 on.
	AlarmsByScrape, RollbacksByScrape [simulator.ScrapesPerBake + 1]int
}

// deploymentOutcome is what a detector did with one deployment.
type deploymentOutcome struct {
	alarmScrapeNumber                 int // from 1 on; 0: no alarm
	rollbackWithoutAskingScrapeNumber int // 0: none
}

func (t *AlarmTally) addOutcome(o deploymentOutcome) {
	t.Deployments++
	if o.alarmScrapeNumber > 0 {
		t.Alarms++
		t.AlarmsByScrape[o.alarmScrapeNumber]++
	}
	if o.rollbackWithoutAskingScrapeNumber > 0 {
		t.RollbacksByScrape[o.rollbackWithoutAskingScrapeNumber]++
	}
}

// AddTally adds another tally's counts.
func (t *AlarmTally) AddTally(o *AlarmTally) {
	t.Deployments += o.Deployments
	t.Alarms += o.Alarms
	for i := range o.AlarmsByScrape {
		t.AlarmsByScrape[i] += o.AlarmsByScrape[i]
		t.RollbacksByScrape[i] += o.RollbacksByScrape[i]
	}
}

// AlarmsPer1000 returns the alarms per 1,000 deployments.
func (t *AlarmTally) AlarmsPer1000() float64 { return 1000 * ratioOrZero(t.Alarms, t.Deployments) }

// MissedShare returns the share of deployments without an alarm.
func (t *AlarmTally) MissedShare() float64 { return 1 - ratioOrZero(t.Alarms, t.Deployments) }

func ratioOrZero(n, of int) float64 {
	if of == 0 {
		return 0
	}
	return float64(n) / float64(of)
}

// MedianAlarmDelaySeconds returns the median time from the deployment to the alarm. It counts a miss as longer
// than any delay; ok is false if half of the deployments or more are missed.
func (t *AlarmTally) MedianAlarmDelaySeconds() (seconds float64, ok bool) {
	return medianSecondsToAlarmOrRollback(&t.AlarmsByScrape, t.Deployments)
}

// MedianRollbackDelaySeconds is like MedianAlarmDelaySeconds, but for rollbacks without asking.
func (t *AlarmTally) MedianRollbackDelaySeconds() (seconds float64, ok bool) {
	return medianSecondsToAlarmOrRollback(&t.RollbacksByScrape, t.Deployments)
}

func medianSecondsToAlarmOrRollback(countsByScrape *[simulator.ScrapesPerBake + 1]int, deployments int) (seconds float64, ok bool) {
	sum := 0
	for scrape, n := range countsByScrape {
		if sum += n; 2*sum > deployments {
			return float64(scrape * simulator.ScrapeIntervalSeconds), true
		}
	}
	return 0, false
}
