// Package metrics has the daemon's own metrics.
package metrics

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/version"
	"github.com/bakewatch/bakewatch/watcher"
)

// Metrics are the daemon's own metrics. It implements loop.MetricsRecorder.
type Metrics struct {
	*costs
	Registry                          *prometheus.Registry
	failedAppendsCounter              *prometheus.CounterVec
	Plans                             *prometheus.GaugeVec
	Events                            *prometheus.CounterVec
	RefusedRequests                   *prometheus.CounterVec
	wrongSecretsCounter               *prometheus.CounterVec
	journalEntriesCounter             *prometheus.CounterVec
	openWatchesGauge                  prometheus.Gauge
	closedWatchesCounter              *prometheus.CounterVec
	rollbackDecisionsByDeciderCounter *prometheus.CounterVec
	timeToDecisionHistogram           prometheus.Histogram
	timeToFirstVerdictHistogram       prometheus.Histogram
	rollbacksCounter                  *prometheus.CounterVec
	messageAttemptsCounter            *prometheus.CounterVec
	commitStatusesCounter             *prometheus.CounterVec
	FailingSchedules                  *prometheus.GaugeVec
	SourceProblems                    *prometheus.GaugeVec
	tickDurationHistogram             prometheus.Histogram
	missedEvaluationsCounter          prometheus.Counter
	deploymentTimesGauge              *annotationGauge
	rollbackTimesGauge                *annotationGauge
}

// New registers all metrics in a registry of their own.
func New() *Metrics {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	f := promauto.With(r)
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return f.NewCounterVec(prometheus.CounterOpts{Name: "bakewatch_" + name, Help: help}, labels)
	}
	gauge := func(name, help string) prometheus.Gauge {
		return f.NewGauge(prometheus.GaugeOpts{Name: "bakewatch_" + name, Help: help})
	}
	m := &Metrics{
		costs:                             newCosts(r, time.Now),
		Registry:                          r,
		failedAppendsCounter:              counter("journal_errors_total", "Journal entries that could not be written.", "kind"),
		openWatchesGauge:                  gauge("watches", "Open watches."),
		Plans:                             f.NewGaugeVec(prometheus.GaugeOpts{Name: "bakewatch_plans", Help: "Active plans. stale: the file is invalid, and its last valid version is used."}, []string{"state"}),
		Events:                            counter("events_total", "Deployment events by result.", "result"),
		RefusedRequests:                   counter("requests_refused_total", "Votes and commands refused because the sender's identity was not proven.", "method"),
		wrongSecretsCounter:               counter("wrong_secrets_total", "HTTP requests with a wrong token or password.", "kind"),
		journalEntriesCounter:             counter("journal_entries_total", "Journal entries written.", "kind"),
		closedWatchesCounter:              counter("watches_closed_total", "Ended watches.", "outcome"),
		rollbackDecisionsByDeciderCounter: counter("decisions_total", "Rollback decisions by who made them.", "by"),
		rollbacksCounter:                  counter("rollbacks_total", "Rollbacks by result.", "result"),
		messageAttemptsCounter:            counter("messages_total", "Notifications sent.", "channel", "result"),
		commitStatusesCounter:             counter("commit_statuses_total", "Attempts to set a commit status.", "channel", "result"),
		FailingSchedules:                  f.NewGaugeVec(prometheus.GaugeOpts{Name: "bakewatch_schedule_failing", Help: "1 if reading the on-call schedule fails, otherwise 0."}, []string{"schedule"}),
		SourceProblems:                    f.NewGaugeVec(prometheus.GaugeOpts{Name: "bakewatch_source_problems", Help: "Problems that keep a source from following the rollouts in its cluster."}, []string{"source"}),
		missedEvaluationsCounter:          f.NewCounter(prometheus.CounterOpts{Name: "bakewatch_ticks_missed_total", Help: "Ticks at which any rule was still behind, because its query was slow or not sent."}),
		tickDurationHistogram:             f.NewHistogram(prometheus.HistogramOpts{Name: "bakewatch_tick_duration_seconds", Help: "Duration of a tick without its queries.", Buckets: prometheus.ExponentialBuckets(0.0001, 4, 8)}),
		timeToDecisionHistogram:           f.NewHistogram(prometheus.HistogramOpts{Name: "bakewatch_detection_seconds", Help: "Time from the deployment to the rollback decision.", Buckets: prometheus.ExponentialBuckets(15, 2, 9)}),
		timeToFirstVerdictHistogram:       f.NewHistogram(prometheus.HistogramOpts{Name: "bakewatch_first_verdict_seconds", Help: "Time from the opening of a watch until any of its rules is up to date.", Buckets: append(prometheus.LinearBuckets(5, 5, 8), 60, 120, 300)}),
		deploymentTimesGauge:              newAnnotationGauge(r, "bakewatch_deployment_timestamp_seconds", "When a watched version was deployed. Exported for an hour."),
		rollbackTimesGauge:                newAnnotationGauge(r, "bakewatch_rollback_timestamp_seconds", "When the rollback of a version started. Exported for an hour."),
	}
	f.NewCounterFunc(prometheus.CounterOpts{Name: "bakewatch_panics_total", Help: "Internal errors that the daemon has recovered from. Its log has their stacks."},
		func() float64 { return float64(panics.Count()) })
	build := version.Current()
	f.NewGaugeVec(prometheus.GaugeOpts{Name: "bakewatch_build_info", Help: "Always 1, with the version and revision as labels."}, []string{"version", "revision"}).WithLabelValues(build.Version, build.Revision).Set(1)
	startCountersAtZero(m.failedAppendsCounter, watcher.AllEntryKinds()...)
	startCountersAtZero(m.Events, "accepted", "not-trusted", "not-understood", "to-be-retried")
	startCountersAtZero(m.wrongSecretsCounter, "token", "password")
	startCountersAtZero(m.rollbacksCounter, actions.ResultDone, actions.ResultFailed, actions.ResultUnknown)
	startCountersAtZero(m.rollbackDecisionsByDeciderCounter, watcher.DecidedAutomatically, watcher.DecidedByVotes, watcher.DecidedByOrder, watcher.DecidedByVoteTimeout, watcher.DecidedByVetoCountdown)
	startCountersAtZero(m.closedWatchesCounter, watcher.OutcomePassed, watcher.OutcomeRolledBack, watcher.OutcomeRollbackFailed, watcher.OutcomeRollbackResultUnknown,
		watcher.OutcomeKeptByVotes, watcher.OutcomeBreachedButLeftLive, watcher.OutcomeUndecided, watcher.OutcomeSuperseded, watcher.OutcomeCancelled)
	return m
}

// startCountersAtZero lets increase() see the first count.
func startCountersAtZero[S ~string](counters *prometheus.CounterVec, labelValues ...S) {
	for _, value := range labelValues {
		counters.WithLabelValues(string(value))
	}
}

// AddChannel starts its counters at zero.
func (m *Metrics) AddChannel(channel string) {
	startCountersAtZero(m.messageAttemptsCounter.MustCurryWith(prometheus.Labels{"channel": channel}), "delivered", "failed")
}

// AddStatusChannel is AddChannel for commit statuses.
func (m *Metrics) AddStatusChannel(channel string) {
	startCountersAtZero(m.commitStatusesCounter.MustCurryWith(prometheus.Labels{"channel": channel}), "delivered", "failed")
}

// CountFailedAppend implements loop.MetricsRecorder.
func (m *Metrics) CountFailedAppend(kind watcher.EntryKind) {
	m.failedAppendsCounter.WithLabelValues(string(kind)).Inc()
}

// CountEntry implements loop.MetricsRecorder.
func (m *Metrics) CountEntry(e watcher.Entry) {
	m.journalEntriesCounter.WithLabelValues(string(e.Kind)).Inc()
	switch {
	case e.Kind == watcher.EntryWatchOpened:
		m.deploymentTimesGauge.recordTime(e.Lane, e.Deployment.Version, e.Deployment.OccurredAt)
	case e.Kind == watcher.EntryRollbackIntended:
		m.rollbackTimesGauge.recordTime(e.Lane, e.RollbackIntent.Subject.FromVersion, e.At)
	case e.RollbackDecision != nil:
		m.rollbackDecisionsByDeciderCounter.WithLabelValues(e.RollbackDecision.DecisionMethod).Inc()
	case e.RollbackResult != nil:
		m.rollbacksCounter.WithLabelValues(string(e.RollbackResult.Status)).Inc()
	case e.Outcome != "":
		m.closedWatchesCounter.WithLabelValues(string(e.Outcome)).Inc()
	}
}

// ObserveTimeToDecision implements loop.MetricsRecorder.
func (m *Metrics) ObserveTimeToDecision(after time.Duration) {
	m.timeToDecisionHistogram.Observe(after.Seconds())
}

// ObserveTimeToFirstVerdict implements loop.MetricsRecorder.
func (m *Metrics) ObserveTimeToFirstVerdict(after time.Duration) {
	m.timeToFirstVerdictHistogram.Observe(after.Seconds())
}

// SetOpenWatches implements loop.MetricsRecorder.
func (m *Metrics) SetOpenWatches(open int) { m.openWatchesGauge.Set(float64(open)) }

// ObserveTickAndMissedEvaluations implements loop.MetricsRecorder.
func (m *Metrics) ObserveTickAndMissedEvaluations(took time.Duration, missed int) {
	m.tickDurationHistogram.Observe(took.Seconds())
	m.missedEvaluationsCounter.Add(float64(missed))
}

// CountRefused counts a request whose sender's identity isn't proven.
func (m *Metrics) CountRefused(method string) {
	m.RefusedRequests.WithLabelValues(method).Inc()
}

// CountWrongSecret counts a wrong token or password.
func (m *Metrics) CountWrongSecret(kind string) { m.wrongSecretsCounter.WithLabelValues(kind).Inc() }

// ServeCallback serves a callback and counts it if its signature is invalid.
func (m *Metrics) ServeCallback(method string, h http.Handler, w http.ResponseWriter, r *http.Request) {
	seen := &httpStatusRecorder{ResponseWriter: w}
	h.ServeHTTP(seen, r)
	if seen.status == http.StatusUnauthorized {
		m.CountRefused(method)
	}
}

type httpStatusRecorder struct {
	http.ResponseWriter
	status int // 0: WriteHeader was not called
}

func (w *httpStatusRecorder) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

// CountMessage counts one attempt to notify.
func (m *Metrics) CountMessage(channel string, err error) {
	m.messageAttemptsCounter.WithLabelValues(channel, nameDeliveryResult(err)).Inc()
}

// CountCommitStatus counts apart from messages, because the shipped alert pages when those fail.
func (m *Metrics) CountCommitStatus(channel string, err error) {
	m.commitStatusesCounter.WithLabelValues(channel, nameDeliveryResult(err)).Inc()
}

func nameDeliveryResult(err error) string {
	if err != nil {
		return "failed"
	}
	return "delivered"
}
