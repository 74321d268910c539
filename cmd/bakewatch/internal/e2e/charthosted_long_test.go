//go:build long

package e2e

import (
	"os"
	"strings"
	"testing"
)

func TestChartFitsHostedClusters(t *testing.T) {
	t.Parallel()
	needHelm(t)
	const openShift = "--api-versions=security.openshift.io/v1"
	for flags, want := range map[string]string{
		"--set=serviceAccount.annotations.a=b":            `"a": "b"`,
		"--set=podLabels.a=true":                          `"a": "true"`,
		"--set=env[0].name=A,env[0].value=12345678":       `value: "12345678"`,
		"--set=env[0].name=POD":                           "leave out POD",
		`--set=podLabels.bakewatch\.dev/active=true`:      "leave out bakewatch.dev/active",
		"--set=persistence.folder=monday":                 `store = "/var/lib/bakewatch/monday"`,
		"--set=persistence.folder=../etc":                 "does not match pattern",
		"":                                                `"fsGroup":65532`,
		openShift:                                         `securityContext: {"fsGroupChangePolicy"`,
		openShift + " --set=podSecurityContext.fsGroup=7": `"fsGroup":7`,
	} {
		output, err := runHelmOnChart(t, os.DevNull, leastValues+"existingSecret: own", strings.Fields("template "+flags)...)
		if !strings.Contains(output, want) {
			t.Errorf("%s: want %s, got %v\n%s", flags, want, err, output)
		}
	}
}
