package edits

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func TestDifferencesHaveNamesAndNoValues(t *testing.T) {
	for want, pair := range map[string][2]string{
		"":                                     {"image: a, resources: {limits: {cpu: 1000m}}, livenessProbe: {httpGet: {port: 80}}", "image: b, resources: {limits: {cpu: '1'}}, livenessProbe: {httpGet: {port: 80}, periodSeconds: 10}"},
		"the variable DB_HOST":                 {"env: [{name: DB_HOST, value: db}, {name: POOL, value: '5'}]", "env: [{name: POOL, value: '5'}, {name: DB_HOST, value: hunter2}, {name: STAKATER_A, value: b}]"},
		"the variable A, the variable B":       {"env: [{name: A, value: hunter2}]", "env: [{name: B, valueFrom: {secretKeyRef: {name: s, key: k}}}]"},
		"the memory limit":                     {"resources: {limits: {memory: 1Gi}}", "resources: {limits: {memory: 64Mi}}"},
		"the argument --password":              {"args: [--password=a, --v, '2']", "args: [--password=hunter2, --v, '2']"},
		"the argument --token":                 {"args: [--token, a, serve]", "args: [--token, hunter2, serve]"},
		"the argument -Ddb.url":                {"command: [java, -Ddb.url=a]", "command: [java, -Ddb.url=hunter2]"},
		"the argument -c":                      {"command: [sh, -c, a]", "command: [sh, -c, 'run --password hunter2']"},
		"the arguments":                        {"args: [-pa, a, '--', --a]", "args: [-phunter2, hunter2, '--', --hunter2]"},
		"the argument --verbose":               {"args: [serve]", "args: [serve, --verbose]"},
		"the argument --secret, the arguments": {"args: [a]", "args: [b, --secret, -aHVudGVyMg==]"},
	} {
		before := parseTemplate(t, "containers: [{name: app, "+pair[0]+"}]")
		after := parseTemplate(t, "containers: [{name: app, "+pair[1]+"}]")
		if got := strings.Join(ListDifferences(before, after, nil), ", "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func FuzzNoValueOfAnArgumentIsNamed(f *testing.F) {
	for _, value := range []string{"hunter2", "", "a=b", "--x", "\n"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		withValue := func(v string) workload.Template {
			container := map[string]any{"args": []any{"--password=" + v, "word" + v, "--", v}}
			return workload.Template{"spec": map[string]any{"containers": []any{container}}}
		}
		if got := strings.Join(ListDifferences(withValue(value+"x"), withValue(value), nil), ", "); got != "the argument --password, the arguments" {
			t.Error(got)
		}
	})
}
