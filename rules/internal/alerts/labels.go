package alerts

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// Alerts keep only some labels of their series, so [select] alone can't find them. In each list, the first says most.
var (
	workloadLabels    = []string{"deployment", "statefulset", "daemonset", "workload", "destination_workload", "cronjob", "job_name"}
	podLabels         = []string{"exported_pod", "pod", "kubernetes_pod_name", "k8s_pod_name"}
	serviceLabels     = []string{"exported_service", "service", "service_name", "horizontalpodautoscaler", "app", "application", "job", "container"}
	namespaceLabels   = []string{"exported_namespace", "destination_workload_namespace", "namespace", "kubernetes_namespace", "k8s_namespace_name"}
	environmentLabels = []string{"environment", "env"}
)

// reporter matches programs and jobs that report on others, so that their names don't say whom an alert is about.
var reporter = regexp.MustCompile(`exporter|kube-state-metrics|kube-rbac-proxy|kubelet|cadvisor|blackbox|pushgateway|ingress|istio-proxy|linkerd-proxy|^kubernetes-`)

// podSuffix is what a ReplicaSet, a DaemonSet or a StatefulSet adds to the name of its workload.
var podSuffix = regexp.MustCompile(`(-[b-df-hj-np-tv-z0-9]{6,10}-[a-z0-9]{5}|-[a-z0-9]{5}|-\d+)$`)

func workloadOfPod(pod string) string { return podSuffix.ReplaceAllString(pod, "") }

// roleSuffix is what tools add to a workload's name for its Services and copies.
var roleSuffix = regexp.MustCompile(`-(primary|canary|stable|preview|active|headless|metrics|svc|service|hpa)$`)

type labelSet map[string]string

// values leaves out the labels that are missing.
func (l labelSet) values(names []string) (found []string) {
	for _, name := range names {
		if l[name] != "" {
			found = append(found, l[name])
		}
	}
	return found
}

func (l labelSet) first(names []string) string { return cmp.Or(l.values(names)...) }

// stageByWord has the usual words for environments.
var stageByWord = map[string]string{
	"production": "production", "prod": "production", "prd": "production", "live": "production",
	"staging": "staging", "stage": "staging", "stg": "staging",
	"development": "development", "dev": "development",
	"testing": "test", "test": "test", "qa": "qa", "uat": "uat", "sandbox": "sandbox", "preview": "preview",
	"preproduction": "preprod", "preprod": "preprod", "pre": "preprod", "nonprod": "nonprod", "non": "nonprod",
}

var wordOrNumber = regexp.MustCompile(`\pL+|\d+`)

// splitEnvironment reads "Prod-EU" as production, and eu.
func splitEnvironment(name string) (stage string, rest []string) {
	for _, word := range wordOrNumber.FindAllString(strings.ToLower(name), -1) {
		if known, isStage := stageByWord[word]; isStage {
			stage = cmp.Or(stage, known)
		} else {
			rest = append(rest, word)
		}
	}
	return stage, rest
}

// compareEnvironments lets one name say more than the other. A stage can't be compared with a word like "blue".
func compareEnvironments(ours, theirs string) owner {
	stage, rest := splitEnvironment(ours)
	theirStage, theirRest := splitEnvironment(theirs)
	agrees := includes(rest, theirRest) || includes(theirRest, rest)
	switch {
	case ours == "" || theirs == "":
		return thisService
	case !agrees, stage != "" && theirStage != "" && stage != theirStage:
		return elsewhere
	case stage == theirStage, rest != nil && theirRest != nil:
		return thisService
	}
	return unclear
}

func includes(all, some []string) bool {
	return !slices.ContainsFunc(some, func(word string) bool { return !slices.Contains(all, word) })
}
