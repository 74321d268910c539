package watcher

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// newTrafficNote notes that the version gets no requests, and when that changes. It doesn't change what Bakewatch decides.
func (l Lane) newTrafficNote(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || w.RollbackDecision != nil || w.LastTrafficNoteTopic == NoteTopicTrafficArrived {
		return Entry{}, false
	}
	var traffic versionTraffic
	if w.BakeStartedAt.IsZero() {
		traffic = l.trafficDuringRollout(in)
	}
	hasRequests := traffic.reachesVersion || l.inputHasUsableEvaluations(in) && w.hasCountedRequests(in.EvaluationRound.Evaluations)
	version := w.Deployment.Version
	if hasRequests && w.LastTrafficNoteTopic != "" {
		return Entry{Kind: EntryNoted, NoteTopic: NoteTopicTrafficArrived, Text: version + " gets requests now."}, true
	}
	if !traffic.reachesUnknownVersion || w.LastTrafficNoteTopic == NoteTopicTrafficOnOtherVersions {
		return Entry{}, false
	}
	text := fmt.Sprintf("%s gets no requests. All traffic is on %s.", version, formatVersionLabels(traffic.otherVersions))
	if i := slices.IndexFunc(traffic.otherVersions, func(other string) bool { return strings.HasPrefix(version, other+"-") }); i >= 0 {
		text += " If only its settings changed, announce it as " + rules.NameConfiguration(traffic.otherVersions[i], "NAME") + "."
	}
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicTrafficOnOtherVersions, Text: text}, true
}

// versionTraffic says where a service's requests go during a rollout.
type versionTraffic struct {
	reachesVersion, reachesUnknownVersion bool
	otherVersions                         []string // label values from Prometheus
}

func (w *Watch) hasCountedRequests(evaluations []rules.Evaluation) bool {
	return slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool {
		spec, _ := w.Plan.FindRule(e.RuleName)
		return e.TotalEvents > 0 && (spec.Kind == "error-rate" || spec.Kind == "latency")
	})
}

// trafficDuringRollout finds fault only if an unknown version gets requests. Until then, the instances may be starting.
func (l Lane) trafficDuringRollout(in LaneInput) (traffic versionTraffic) {
	w := l.OpenWatch
	for _, v := range in.SeenVersions {
		switch isOwn := v.Label == w.CurrentlyJudgedDeployment().Version; {
		case isOwn && v.TrafficShare > 0:
			return versionTraffic{reachesVersion: true}
		case isOwn:
			return versionTraffic{}
		case v.TrafficShare == 0:
			continue
		case v.IsRelease() && l.didAppearWithDeployment(v) && len(l.versionsCalled(v.Label)) == 0 && in.Now.Sub(w.Deployment.OccurredAt) >= w.labelSettleTime():
			traffic.reachesUnknownVersion = true
		}
		traffic.otherVersions = append(traffic.otherVersions, v.Label)
	}
	return traffic
}

func applyTrafficNote(w *Watch, e Entry) {
	w.LastTrafficNoteTopic, w.NoTrafficText = e.NoteTopic, e.Text
	if e.NoteTopic == NoteTopicTrafficArrived {
		w.NoTrafficText = ""
	}
}

const maxNamedOtherVersions = 3

var plainVersionPattern = regexp.MustCompile(`^[\w.+-]{1,64}$`)

// formatVersionLabels returns "1.0.0 and 1.0.1". Labels can hold any text, so it quotes and shortens unusual values.
func formatVersionLabels(values []string) string {
	if len(values) == 0 || len(values) > maxNamedOtherVersions {
		return "other versions"
	}
	names := make([]string, len(values))
	for i, value := range values {
		switch {
		case value == "":
			names[i] = "instances without a version label"
		case plainVersionPattern.MatchString(value):
			names[i] = value
		default:
			names[i] = fmt.Sprintf("%.64q", value)
		}
	}
	return rules.JoinAnd(names)
}
