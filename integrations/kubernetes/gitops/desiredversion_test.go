package gitops

import "testing"

func TestADryRunWithoutLabelsIsNoChangeInGit(t *testing.T) {
	const own = "{jsonPointers: [/metadata/labels, /bakewatch-dry-run]}"
	for before, during := range map[string]string{
		"spec: {}": "spec: {ignoreDifferences: [" + own + "]}",
		"spec: {ignoreDifferences: [{kind: Job}]}": "spec: {ignoreDifferences: [{kind: Job}, " + own + "]}",
	} {
		if fingerprint(parseObject(t, before), "abc") != fingerprint(parseObject(t, during), "abc") {
			t.Errorf("%s counts as a change", during)
		}
	}
}
