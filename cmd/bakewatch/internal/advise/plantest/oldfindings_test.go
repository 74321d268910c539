package plantest_test

import (
	"fmt"
	"strings"
	"testing"
)

const scanRule = `kind = 'security-scan', findings = 'findings{tag="$version"}'`

func loadFindings(version string, count int) string {
	return fmt.Sprintf("load 30s from -1m\n  findings{tag=%q, severity=\"High\"} %dx200\n", version, count)
}

func TestAScanAsksWhatTheReleaseAdded(t *testing.T) {
	runInParallel(t, false)
	requests := loadRequests("1.0", 60, 60, 300, 0) + loadRequests("1.1", 0, 20, 300, 0)
	for _, c := range []struct{ scans, want string }{
		{loadFindings("1.0", 3) + loadFindings("1.1", 3), passesCalmly},
		{loadFindings("1.0", 3) + loadFindings("1.1", 4), rollsBack},
		{loadFindings("1.1", 0), passesCalmly},
		{loadFindings("1.1", 3), onlyAsks + "\nexpect message \"previous version has no scan\" to=team-chat"},
		{loadFindings("1.0", 0), "announce 1.1\nadvance 7m\nexpect verdict security-scan no-data\nexpect no message \"passed\""},
	} {
		requirePass(t, withRule(scanRule), requests+c.scans+c.want)
	}
}

func TestReportedScanWithoutAnOldOneAsksAtMost(t *testing.T) {
	runInParallel(t, false)
	requests := loadRequests("1.0", 60, 60, 300, 0) + loadRequests("1.1", 0, 20, 300, 0)
	for evidence, want := range map[string]string{
		"evidence 1.1 passed kind=security\n":            passesCalmly,
		"evidence 1.1 failed kind=security high=CVE-1\n": onlyAsks,
	} {
		requirePass(t, withRule("kind = 'security-scan'"), requests+evidence+want)
	}
}

func TestOldFindingsPageOnceAndHideNothing(t *testing.T) {
	runInParallel(t, false)
	past := loadRequests("1.0", 60, 60, 300, 0) + loadFindings("1.0", 3) + loadFindings("1.1", 3)
	requirePass(t, withRule(scanRule+", new_only = false"), past+loadRequests("1.1", 0, 90, 300, 0)+
		"announce 1.1 by=ana\nadvance 80m\nexpect pages 1\nexpect no message \"began with the deployment\"\nexpect no message \"passed\"")
	requirePass(t, withRule(scanRule+", new_only = false"), past+loadRequests("1.1", 0, 5, 240, 60)+"announce 1.1 by=ana\nadvance 5m\nexpect rollback 1.0\n"+
		"expect message \"20% of requests fail\" topic=decided\n"+loadRequests("1.0", 0, 20, 300, 0)+"advance 10m\nexpect message \"has recovered\"")
}

func TestOldFindingsMakeNoRollbackSkipAVersion(t *testing.T) {
	runInParallel(t, false)
	requirePass(t, withRule(scanRule), loadRequests("1.0", 60, 60, 300, 0)+loadFindings("1.0", 3)+loadFindings("1.1", 3)+
		loadRequests("1.1", 0, 30, 300, 0)+"announce 1.1 by=ana\nadvance 30m\n"+
		loadFindings("1.2", 3)+loadRequests("1.2", 0, 20, 240, 60)+"announce 1.2 by=ana\nadvance 7m\nexpect rollback 1.1")
}

func TestFirstScannedVersionIsATargetDespiteItsFindings(t *testing.T) {
	runInParallel(t, false)
	script := "test t\n" + loadRequests("1.0", 60, 90, 300, 0) + loadFindings("1.0", 3) + "announce 1.0 by=ana\nadvance 30m\nexpect outcome left\n" +
		loadFindings("1.1", 3) + loadRequests("1.1", 0, 20, 240, 60) + "announce 1.1 by=ana\nadvance 7m\nexpect rollback 1.0"
	if got := runOneTest(t, presetPlanTOML+withRule(scanRule), script); !strings.HasPrefix(got, "passed") {
		t.Error(got)
	}
}
