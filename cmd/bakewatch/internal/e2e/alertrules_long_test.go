//go:build long

package e2e

import (
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	promrules "github.com/prometheus/prometheus/rules"
)

type alertScenario struct {
	name          string
	wantAlert     string // empty: none
	first, second scrapeTimeline
}

func listAlertScenarios(s daemonScrapes) []alertScenario {
	const (
		journalErrors = `bakewatch_journal_errors_total{kind="decided"}`
		failed        = `bakewatch_messages_total{channel="pager",result="failed"}`
		delivered     = `bakewatch_messages_total{channel="pager",result="delivered"}`
	)
	down, idle, standby := scrape{"up": 0}, scrapeTimeline{0: s.idle}, scrapeTimeline{0: s.standby}
	becomesOne := func(series string) scrapeTimeline { return scrapeTimeline{0: s.idle, 40: s.idle.withValue(series, 1)} }
	keepsRising := func(series string) scrapeTimeline {
		timeline := scrapeTimeline{0: s.idle}
		if _, isExported := s.idle[series]; isExported {
			for minute := range 60 {
				timeline[minute] = s.idle.withValue(series, float64(minute))
			}
		}
		return timeline
	}
	return []alertScenario{
		{"idle", "", idle, nil},
		{"idle with a standby", "", idle, standby},
		{"rollback", "", scrapeTimeline{0: s.idle, 10: s.asking, 30: s.rolledBack}, standby},
		{"restart", "", scrapeTimeline{0: s.rolledBack, 10: down, 12: s.standby, 13: s.idle}, nil},
		{"takeover", "", scrapeTimeline{0: s.idle, 10: down, 15: s.standby}, scrapeTimeline{0: s.standby, 11: s.idle}},
		{"Prometheus restarts", "", scrapeTimeline{0: s.idle, 10: s.blind, 13: s.blind.withValue("bakewatch_watches_blind", 0)}, nil},
		{"one journal error", "", becomesOne(journalErrors), nil},
		{"one late evaluation", "", becomesOne("bakewatch_ticks_missed_total"), nil},
		{"a retry delivers", "", scrapeTimeline{0: s.idle, 10: s.idle.withValue(failed, 3), 12: s.idle.withValue(failed, 5).withValue(delivered, 1)}, nil},

		{"no target", "BakewatchDown", nil, nil},
		{"both replicas down", "BakewatchDown", scrapeTimeline{0: s.idle, 10: down}, scrapeTimeline{0: s.standby, 10: down}},
		{"standby down", "BakewatchReplicaDown", idle, scrapeTimeline{0: down}},
		{"only standbys", "BakewatchNoActiveReplica", standby, standby},
		{"two active", "BakewatchSeveralActiveReplicas", idle, idle},
		{"journal errors go on", "BakewatchJournalFailing", keepsRising(journalErrors), standby},
		{"first notification fails", "BakewatchNotificationsFailing", becomesOne(failed), standby},
		{"Prometheus is down", "BakewatchBlind", scrapeTimeline{0: s.idle, 10: s.blind}, standby},
		{"first rollback fails", "BakewatchRollbackFailed", becomesOne(`bakewatch_rollbacks_total{result="failed"}`), standby},
		{"unknown before the first scrape", "BakewatchRollbackFailed", scrapeTimeline{0: s.idle.withValue(`bakewatch_rollbacks_total{result="unknown"}`, 1)}, nil},
		{"damaged lanes", "BakewatchLaneDamaged", keepsRising("bakewatch_lanes_damaged"), standby},
		{"evaluations stay late", "BakewatchEvaluationsLate", keepsRising("bakewatch_ticks_missed_total"), standby},
		{"first refused event", "BakewatchEventsRefused", becomesOne(`bakewatch_events_total{result="not-trusted"}`), standby},
		{"first refused request", "BakewatchRequestsRefused", becomesOne(`bakewatch_requests_refused_total{method="link"}`), standby},
		{"cluster is out of reach", "BakewatchSourceFailing", becomesOne(`bakewatch_source_problems{source="cluster"}`), standby},
		{"schedule fails", "BakewatchScheduleFailing", becomesOne(`bakewatch_schedule_failing{schedule="pagerduty:P1"}`), standby},
		{"restart needed", "BakewatchConfigNotApplied", becomesOne(`bakewatch_config_unapplied{name="http.listen",reason="restart"}`), standby},
		{"broken plans", "BakewatchPlanBroken", keepsRising(`bakewatch_plans{state="stale"}`), standby},
	}
}

func checkAlertRules(t *testing.T, s daemonScrapes) {
	scenarios := listAlertScenarios(s)
	for _, rule := range loadAlertRules(t) {
		if !slices.ContainsFunc(scenarios, func(c alertScenario) bool { return c.wantAlert == rule.Name() }) {
			t.Errorf("no scenario fires %s", rule.Name())
		}
	}
	for _, c := range scenarios {
		t.Run(c.name, func(t *testing.T) {
			fired := listAlertsFiredInHour(t, s.deployedAt, storeHourOfScrapes(t, s.deployedAt, c.first, c.second))
			if got := strings.Join(fired, ", "); got != c.wantAlert {
				t.Errorf("fired %q, want %q", got, c.wantAlert)
			}
		})
	}
}

func loadAlertRules(t *testing.T) (all []*promrules.AlertingRule) {
	t.Helper()
	groups, errs := promrules.NewManager(&promrules.ManagerOptions{}).LoadGroups(time.Minute, labels.EmptyLabels(), "", nil, false, grafanaFolder+"alerts.yml")
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	for _, group := range groups {
		all = append(all, group.AlertingRules()...)
	}
	return all
}

func listAlertsFiredInHour(t *testing.T, start time.Time, query promrules.QueryFunc) []string {
	t.Helper()
	fired := map[string]bool{}
	for _, rule := range loadAlertRules(t) {
		for passed := time.Duration(0); passed < time.Hour; passed += time.Minute {
			if _, err := rule.Eval(t.Context(), 0, start.Add(passed), query, &url.URL{}, 0); err != nil {
				t.Fatalf("%s: %v", rule.Name(), err)
			}
			if slices.ContainsFunc(rule.ActiveAlerts(), func(a *promrules.Alert) bool { return a.State == promrules.StateFiring }) {
				fired[rule.Name()] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(fired))
}
