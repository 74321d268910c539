package watcher

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// NeedsTrafficCheck reports whether the version should get requests by now, and no note says that it does.
//
// Deprecated: The rule kind work judges traffic.
func (w *Watch) NeedsTrafficCheck() bool {
	return !w.BakeStartedAt.IsZero() && w.RollbackDecision == nil && w.LastTrafficNoteTopic != NoteTopicTrafficArrived
}

// newTrafficNote notes that the version gets no requests, and when that changes. It doesn't change what Bakewatch decides.
func (l Lane) newTrafficNote(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || w.RollbackDecision != nil || w.LastTrafficNoteTopic == NoteTopicTrafficArrived {
		return Entry{}, false
	}
	if w.BakeStartedAt.IsZero() {
		in.VersionTraffic = l.trafficDuringRollout(in)
	}
	if w.LastTrafficNoteTopic != "" && l.inputHasUsableEvaluations(in) && w.hasCountedRequests(in.EvaluationRound.Evaluations) {
		in.VersionTraffic.State = rules.TrafficOnNewVersion
	}
	e, version := Entry{Kind: EntryNoted}, w.Deployment.Version
	switch state := in.VersionTraffic.State; {
	case state == rules.TrafficOnOtherVersions:
		e.NoteTopic, e.Text = NoteTopicTrafficOnOtherVersions, fmt.Sprintf("%s gets no requests. All traffic is on %s.", version, formatVersionLabels(in.VersionTraffic.OtherVersions))
		if i := slices.IndexFunc(in.VersionTraffic.OtherVersions, func(other string) bool { return strings.HasPrefix(version, other+"-") }); i >= 0 {
			e.Text += " If only its settings changed, announce it as " + rules.NameConfiguration(in.VersionTraffic.OtherVersions[i], "NAME") + "."
		}
	case state == rules.TrafficStopped:
		e.NoteTopic, e.Text = NoteTopicTrafficStopped, version+" gets no requests, and neither does any other version. The service had steady traffic before the deployment."
	case state == rules.TrafficOnNewVersion && w.LastTrafficNoteTopic != "":
		e.NoteTopic, e.Text = NoteTopicTrafficArrived, version+" gets requests now."
	case state == rules.TrafficQueryFindsOnlyPreviousVersion:
		e.NoteTopic, e.Text = NoteTopicTrafficOnOtherVersions, fmt.Sprintf("%s may get no requests. The plan's query finds nothing for it, only for %s.", version, w.Deployment.PreviousVersion)
	case state == rules.TrafficQueryFindsNewVersion && w.LastTrafficNoteTopic != "":
		e.NoteTopic, e.Text = NoteTopicTrafficArrived, "The plan's query finds "+version+" now."
	default:
		return Entry{}, false
	}
	return e, e.NoteTopic != w.LastTrafficNoteTopic
}

func (w *Watch) hasCountedRequests(evaluations []rules.Evaluation) bool {
	return slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool {
		spec, _ := w.Plan.FindRule(e.RuleName)
		return e.TotalEvents > 0 && (spec.Kind == "error-rate" || spec.Kind == "latency")
	})
}

// trafficDuringRollout finds fault only if an unknown version gets requests. Until then, the instances may be starting.
func (l Lane) trafficDuringRollout(in LaneInput) (traffic rules.VersionTraffic) {
	w := l.OpenWatch
	for _, v := range in.SeenVersions {
		switch isOwn := v.Label == w.CurrentlyJudgedDeployment().Version; {
		case isOwn && v.TrafficShare > 0:
			return rules.VersionTraffic{State: rules.TrafficOnNewVersion}
		case isOwn:
			return rules.VersionTraffic{}
		case v.TrafficShare == 0:
			continue
		case v.IsRelease() && l.didAppearWithDeployment(v) && len(l.versionsCalled(v.Label)) == 0 && in.Now.Sub(w.Deployment.OccurredAt) >= w.labelSettleTime():
			traffic.State = rules.TrafficOnOtherVersions
		}
		traffic.OtherVersions = append(traffic.OtherVersions, v.Label)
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
